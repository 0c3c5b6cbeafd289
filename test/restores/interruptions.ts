import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"
import { expect, it, onTestFinished } from "vitest"
import { killDuring } from "../support/kill-data-server.ts"
import { shop } from "./cases.ts"
import { expectDump, migration, writes } from "./round-trip.ts"
import { admin, type Site } from "./site.ts"

/** The beginnings of the lines that a check and a restore report. */
const checkSteps = ["Checking", "Rehearsing"]
const restoreSteps = ["Locking", "Saving", "Restoring", "Loading", "Comparing", "Committing"]

/** Passes connections on to a server. `cut` ends all of them, and `onData` sees what clients send. */
class Cable {
  port = 0
  isPlugged = true
  onData: (chunk: Buffer, deliver: () => void, client: Socket) => void = (_, deliver) => deliver()
  readonly #sockets = new Set<Socket>()

  static async to(site: Site): Promise<Cable> {
    const cable = new Cable()
    const server = createServer((client) => {
      if (!cable.isPlugged) return client.destroy()
      const upstream = connect(site.port, "127.0.0.1").setNoDelay()
      for (const socket of [client, upstream]) cable.#sockets.add(socket.on("error", () => undefined))
      client
        .setNoDelay()
        .on("data", (chunk: Buffer) => cable.onData(chunk, () => upstream.write(chunk), client))
      client.on("close", () => upstream.end())
      return upstream.on("close", () => client.destroy()).on("data", (chunk) => client.write(chunk))
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => {
      cable.cut()
      server.close()
    })
    cable.port = (server.address() as { port: number }).port
    site.server.variables.DATABASE_URL = `postgres://shop@127.0.0.1:${cable.port}/${site.database}?sslmode=disable`
    return cable
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}

/** Defines the tests that interrupt each step of a restore. */
export function testInterruptions(open: () => Promise<Site>): void {
  async function migratedSite() {
    const site = await open()
    const cable = await Cable.to(site)
    site.sql(`${shop}${writes(1)} UPDATE users SET photo = lo_from_bytea(60000 + id, 'picture')`)
    const original = site.dump()
    const { taken = "" } = await site.server.snapshot()
    site.sql(`${migration}; ${writes(100)}`)
    const at = (step: string, action: () => void) => {
      site.server.progress.push = (text) => {
        if (text.startsWith(step)) action()
        return 0
      }
    }
    return { site, server: site.server, cable, original, migrated: site.dump(), taken, at }
  }

  it.each(["a cut connection", "a failure of the server"])(
    "changes nothing after %s at any step",
    async (fault) => {
      const { site, server, cable, migrated, taken, at } = await migratedSite()
      const isCut = fault === "a cut connection"
      const interrupt = () => {
        if (isCut) cable.cut()
        else site.sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'shop'`, admin)
      }
      for (const step of [...checkSteps, ...restoreSteps]) {
        // Some steps begin with a new connection, so the fault waits for the next statement.
        at(step, () => {
          cable.onData = (chunk, deliver) => {
            if (!/^[QP]/.test(chunk.toString("latin1", 0, 1))) return deliver()
            cable.onData = (_, pass) => pass()
            interrupt()
          }
        })
        if (checkSteps.includes(step)) expect(await server.check(taken), step).toEqual(expect.any(String))
        else
          expect(await server.restore(taken, true), step).toMatchObject({ restored: [], isUnchanged: true })
        expectDump(site, migrated)
      }
    },
  )

  it("finds out whether a COMMIT without a response has taken effect, or says that it cannot", async () => {
    const { site, server, cable, original, migrated, taken } = await migratedSite()
    const atCommit = (action: (deliver: () => void) => void) => {
      cable.onData = (chunk, deliver, client) => {
        if (!chunk.includes("COMMIT;")) return deliver()
        action(deliver)
        client.destroy()
      }
    }
    atCommit(() => undefined)
    expect(await server.restore(taken, true)).toMatchObject({ restored: [], isUnchanged: true })
    expectDump(site, migrated)

    atCommit((deliver) => deliver())
    const { failure, taken: undo = "" } = await server.restore(taken, true)
    expect(failure).toBeUndefined()
    expectDump(site, original)

    atCommit((deliver) => {
      deliver()
      cable.isPlugged = false
    })
    const unknown = await server.restore(undo, true, "interrupted")
    expect([unknown.failure, unknown.isUnchanged]).toEqual([
      expect.stringContaining("did not say"),
      undefined,
    ])
    expectDump(site, migrated)
    // A repetition that cannot even connect must not claim that nothing has changed.
    expect(await server.restore(undo, true, "interrupted")).not.toHaveProperty("isUnchanged")
  })

  it("is completed by a repetition of its job after SIGKILL at any step, and can still be undone", async () => {
    const { site, server, original, migrated, taken } = await migratedSite()
    for (const step of checkSteps) await killDuring(server, `check("${taken}")`, step, 50)
    expectDump(site, migrated)
    for (const step of restoreSteps) {
      await killDuring(server, `restore("${taken}", true, "killed")`, step)
      expectDump(site, migrated)
    }
    await killDuring(server, `restore("${taken}", true, "killed")`, "Restored")
    expectDump(site, original)
    const repeated = await server.restore(taken, true, "killed")
    expect(repeated.failure).toBeUndefined()
    expectDump(site, original)
    await server.restore(repeated.taken ?? "", true)
    expectDump(site, migrated)
  })

  it("is not committed if its result differs from the snapshot", async () => {
    const { site, server, taken } = await migratedSite()
    expect(await server.check(taken)).toBeUndefined()
    const interfere = (statement: string) =>
      site.sql(
        `CREATE OR REPLACE FUNCTION interfere() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
          IF EXISTS (SELECT FROM pg_event_trigger_ddl_commands() WHERE object_identity = 'public.users') THEN ${statement}; END IF; END $$;
        DROP EVENT TRIGGER IF EXISTS interfere; CREATE EVENT TRIGGER interfere ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION interfere()`,
        admin,
      )
    for (const [statement, name] of [
      ["GRANT SELECT ON public.users TO anon", "table public.users"],
      ["INSERT INTO public.users VALUES (999, 'Mallory')", "the rows of public.users"],
      ["PERFORM pg_catalog.lo_create(777)", "not been shown to be equal"],
    ] as const) {
      interfere(statement)
      const before = site.dump()
      expect(await server.restore(taken, true)).toMatchObject({
        failure: expect.stringContaining(name),
        isUnchanged: true,
      })
      expectDump(site, before)
    }
  })
}
