import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { realDocker } from "../../../../test/support/engine.ts"
import { postgresMajor, standInPostgres } from "../../../../test/support/stand-in-databases.ts"
import type { InstanceSpec } from "../../../core/state/effects.ts"
import { throwawayFolder } from "../../../preflight/throwaway/folder.ts"
import { openThrowaway } from "../../../preflight/throwaway/throwaway.ts"
import { testFolder } from "../../../testing/folders.ts"
import { findStores, type StoreContext } from "../../find-databases.ts"
import { composeServiceOn, policyOf, type Release, released } from "./compose.fixture.ts"

const engine = postgresMajor ? await realDocker() : undefined
afterAll(() => engine?.close())

/** The application signs in with a role of its own, which owns its table. */
const init = `CREATE ROLE web LOGIN PASSWORD 'of-web'; CREATE TABLE notes (id serial PRIMARY KEY, text text);
ALTER TABLE notes OWNER TO web; INSERT INTO notes (text) VALUES ('seed');`
const password = "it's $ecret \\1"
const shop = {
  container: {
    ...{ name: "Main_DB", image: "postgres", aliases: ["database"], envFiles: [{ path: ".env" }] },
    command: "-c max_connections=42",
    mounts: [
      { kind: "data", folder: "data", target: "/var/lib/postgresql/data" },
      { kind: "commit", path: "init", target: "/docker-entrypoint-initdb.d" },
      { kind: "value", key: "file.password", source: "password", target: "/run/secrets/password" },
    ],
  },
  env: { POSTGRES_USER: "user", POSTGRES_DB: "Shop", POSTGRES_PASSWORD_FILE: "/run/secrets/password" },
  secrets: { "file.password": `${password}\n` },
  files: { "init/1.sql": init },
} as const satisfies Release

const psql = (login: string, sql: string, database = "Shop") =>
  `psql -At "postgresql://${login}@database/${database}" -c "${sql}"`
const asAdministrator = (secret: string) => `user:${encodeURIComponent(secret)}`
const notes = "SELECT string_agg(text, ',' ORDER BY id) FROM notes"

describe.skipIf(!engine)("PostgreSQL from a Compose file", { timeout: 600_000 }, () => {
  if (!engine) return
  beforeAll(async () => {
    await standInPostgres(engine.socket, "postgres:moved", { isMoved: true })
    engine.command("tag", await standInPostgres(engine.socket, "postgres:latest"), "postgres:client")
  }, 600_000)
  const client = "postgres:client"

  it("has no storage until its init scripts have finished, and masks secrets in their output", async () => {
    const failing = { "init/1.sql": init, "init/2.sh": 'echo "ERROR: with $POSTGRES_PASSWORD"; exit 1' }
    const db = await composeServiceOn(engine, { ...shop, env: {} })
    await db.becomes({
      state: "failed",
      problem: expect.stringContaining("immunity config import shop FILE --reason"),
    })
    await db.apply(await released(db.agentDir, { ...shop, files: failing }))
    await db.becomes({
      state: "failed",
      problem: "it exits while it initialises its storage: ERROR: with ***",
    })
    const log = await db.services().log(`shop.production.${policyOf(shop).name}`, 0, 100_000)
    expect(JSON.stringify(log)).not.toContain("$ecret")

    const output = () =>
      engine.command("logs", engine.command("ps", "--quiet", "--filter", "name=private").trim())
    for (const seconds of [3_600, 4]) {
      const files = { "init/1.sql": `${init} SELECT 'sleeps ${seconds};'; SELECT pg_sleep(${seconds});` }
      await db.apply(await released(db.agentDir, { ...shop, files }))
      await expect.poll(output, { timeout: 60_000 }).toContain(`sleeps ${seconds};`)
    }
    await db.restartAgent(() => expect(existsSync(join(db.home, "storage"))).toBe(false))
    await db.ready()
    expect(await db.fromNetwork(client, psql("web:of-web", notes))).toBe("seed")
    expect(readdirSync(db.home).filter((name) => /^(new|replaced)-/.test(name))).toEqual([])
    expect(engine.command("ps", "--all", "--quiet").trim()).toBe(db.container())
  })

  it("keeps running through releases, and gets a new password only when that is applied", async () => {
    const db = await composeServiceOn(engine, shop)
    await db.ready()
    expect(await db.fromNetwork(client, psql(asAdministrator(password), "SHOW max_connections"))).toBe("42")
    expect(engine.command("top", db.container(), "-o", "uid,pid")).toMatch(/^\s*999 /m)
    const container = db.container()
    await db.release({
      ...shop,
      secrets: { ...shop.secrets, API_KEY: "other" },
      files: { "init/1.sql": "edited" },
    })
    await db.becomes({ state: "ready", problem: undefined, compared: { conflict: undefined } })

    const rotated = { ...shop, secrets: { "file.password": "rotated" } }
    await db.release(rotated)
    expect(db.facts()?.compared?.conflict?.because).toContain("has another password")
    expect(JSON.stringify(db.facts())).not.toContain("rotated")
    expect(String(await db.dump())).toContain("seed")
    expect(db.container()).toBe(container)
    await db.restartAs(rotated)
    await db.ready()
    expect(db.facts()?.compared?.conflict).toBeUndefined()
    expect(await db.fromNetwork(client, psql(asAdministrator("rotated"), notes))).toBe("seed")
    await expect(db.fromNetwork(client, psql(asAdministrator(password), notes))).rejects.toThrow(
      "authentication",
    )

    await db.restartAs({ ...rotated, env: { ...shop.env, PGDATA: "/var/lib/postgresql/data/other" } })
    await db.becomes({
      state: "ready",
      isCurrent: false,
      problem: expect.stringContaining("would look for its data"),
    })
    const renamed = { ...rotated, env: { ...shop.env, POSTGRES_USER: "postgres", POSTGRES_DB: "postgres" } }
    await db.restartAs(renamed)
    await db.becomes({
      state: "ready",
      isCurrent: false,
      problem: expect.stringContaining("another user or database"),
    })
    expect(await db.load(await db.dump())).toMatchObject({ seen: { tables: 1, rows: 1 } })
    for (const login of ["postgres:rotated", "web:of-web"])
      expect(await db.fromNetwork(client, psql(login, notes, "postgres"))).toBe("seed")
  })

  it("is recovered from a dump without its init scripts, and with the image that its tag had at first", async () => {
    const db = await composeServiceOn(engine, shop)
    await db.ready()
    await db.fromNetwork(client, psql("web:of-web", "INSERT INTO notes (text) VALUES ('new')"))
    const image = () => engine.command("inspect", "--format", "{{.Image}}", db.container())
    const first = image()
    engine.command("tag", "postgres:moved", "postgres:latest")
    using _ = { [Symbol.dispose]: () => engine.command("tag", client, "postgres:latest") }
    await db.restartAs(shop)
    await db.ready()
    expect(await db.recover()).toBe("dump")
    expect(await db.fromNetwork(client, psql("web:of-web", notes))).toBe("seed,new")
    expect(image()).toBe(first)
    expect(db.console("SELECT current_user, count(*) FROM notes").stdout).toMatch(/user +\| +2/)
  })

  it("keeps the data of a built image that has moved its volume, and recovers it with the release's image", async () => {
    const build = async (sql: string) => {
      const Dockerfile =
        "FROM postgres:moved\nENV POSTGRES_PASSWORD=built\nCOPY init.sql /docker-entrypoint-initdb.d/\n"
      const built = await engine.build({ Dockerfile, "init.sql": sql }, undefined, "Dockerfile")
      const id = built.kind === "built" ? built.digest : built.because
      return {
        container: { aliases: ["database"], mounts: shop.container.mounts.slice(0, 1) },
        built: { id, from: "postgres:18" },
      }
    }
    const [first, second] = [await build(init), await build(`${init} -- edited`)]
    const db = await composeServiceOn(engine, first)
    await db.ready()
    await db.fromNetwork(client, psql("web:of-web", "INSERT INTO notes (text) VALUES ('new')", "postgres"))
    engine.clear()
    await expect.poll(db.container, { timeout: 60_000 }).not.toBe("")
    await db.release(second)
    await db.becomes({
      state: "ready",
      isCurrent: true,
      problem: expect.stringContaining("changed its image"),
    })
    await db.recover(() => engine.command("rmi", "--force", first.built.id))
    expect(await db.fromNetwork(client, psql("postgres:built", notes, "postgres"))).toBe("seed,new")
  })

  it("is not ready in a throwaway environment while it only accepts connections", async () => {
    const refuse = `net.createServer((socket) => socket.destroy()).listen(5432); setTimeout(process.exit, 5000)`
    const entrypoint = ["sh", "-c", `node -e '${refuse}'; exec /usr/local/bin/docker-entrypoint.sh postgres`]
    const slow = { container: { image: "postgres", entrypoint }, env: { POSTGRES_PASSWORD: "slow" } }
    const artifactsIn = testFolder()
    const digest = (await released(artifactsIn, slow)).source?.digest ?? "sha256:"
    await using folder = throwawayFolder(testFolder())
    await using environment = await openThrowaway({
      ...{ services: [], isImage: true, engine: engine.socket, dir: folder.dir },
      declared: [{ ...policyOf(slow), release: { digest, artifactsIn, env: {} } }],
    })
    expect(await environment.query("postgresql", "SELECT 1")).toBe("1\n")
  })

  it("is copied for a trial, restored from a snapshot, and started for an exploration and a test restore", async () => {
    const db = await composeServiceOn(engine, shop)
    await db.ready()
    const [policy, signal, copiesIn] = [policyOf(shop), AbortSignal.timeout(300_000), testFolder()]
    const instance = { region: "production", run: { env: {}, services: [policy] } } as unknown as InstanceSpec
    const context = {
      ...{ app: "shop", artifactsIn: db.agentDir, engine: engine.socket, copiesIn, neighbours: [], signal },
      snapshots: { migratedSchemas: async () => ({}) },
    } as unknown as StoreContext
    await using cleanup = new AsyncDisposableStack()
    const stores = await findStores(instance, context, cleanup)
    const [database] = stores.databases
    expect(stores).toMatchObject({ problems: [], databases: [{ name: policy.name }] })
    if (!database) return
    const environment = { services: [], isImage: true, engine: engine.socket }
    {
      await using folder = throwawayFolder(copiesIn)
      await using trial = await openThrowaway({ ...environment, dir: folder.dir, declared: stores.services })
      await using copy = await database.copy(folder.dir, "whole", signal)
      const column = { schema: "public", table: "notes", column: "upper" }
      const reads = await copy.watchReads?.([column] as never)
      await trial.query(
        "postgresql",
        "ALTER TABLE notes ADD upper text; UPDATE notes SET upper = upper(text)",
      )
      expect(await reads?.()).toEqual([column])
      expect((await copy.compare()).after.tables[0]?.columns).toHaveLength(3)

      // A start ends with its health check, whose query follows the record of the last migration.
      await trial.query("postgresql", "CREATE TABLE migrations (name text)")
      const [alter, read] = ["ALTER TABLE notes ALTER upper DROP DEFAULT", "SELECT * FROM notes"]
      const record = "INSERT INTO migrations VALUES ('upper')"
      for (const [statements, thenServes, dependent] of [
        [[alter, record, read], true, []],
        [[alter, record, read], false, [column]],
        [[alter, read, record, read], true, [column]],
        [[record, alter, read], true, [column]],
      ] as const) {
        const watched = await copy.watchReads?.([column] as never, thenServes)
        for (const statement of statements) await trial.query("postgresql", statement)
        expect(await watched?.(), statements.join("; ")).toEqual(dependent)
      }
    }
    const file = join(copiesIn, "snapshot")
    await database.save(file, signal)
    await db.fromNetwork(client, psql("web:of-web", "ALTER TABLE notes DROP text"))
    const restore = { scratch: copiesIn, signal, report: () => undefined, tryOnCopy: async () => undefined }
    await database.checkRestore(signal)
    {
      await using replacement = await database.beginReplacement(file, restore as never)
      await replacement.prepare()
      await replacement.commit()
    }
    expect(await db.fromNetwork(client, psql("web:of-web", notes))).toBe("seed")

    const digest = (await db.local()).record.spec.source?.digest ?? "sha256:"
    const declared = [{ ...policy, release: { digest, artifactsIn: db.agentDir, env: {} } }]
    await using folder = throwawayFolder(copiesIn)
    await using exploration = await openThrowaway({ ...environment, dir: folder.dir, declared })
    expect(await exploration.query("postgresql", `SELECT current_user, (${notes})`)).toBe("user|seed\n")

    await db.fromNetwork(client, psql("web:of-web", "UPDATE notes SET text = 'stored'"))
    await db.services().stopAll()
    const stored = { data: join(db.home, "storage/data"), password: "", port: 5_432 }
    await using other = throwawayFolder(copiesIn)
    const restored = stores.services.map((service) => ({ ...service, stored }))
    await using test = await openThrowaway({ ...environment, dir: other.dir, declared: restored })
    expect(await test.query("postgresql", notes)).toBe("stored\n")
  })
})
