// Runs the commands of "Get your data back" on a Compose product with PostgreSQL. The installer's way to recover a
// lost server needs a machine with systemd, so test/first-server runs that one.
import { execFile } from "node:child_process"
import { globSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { build } from "rolldown"
import { afterAll, expect, it } from "vitest"
import { exit } from "../../src/lib/exit.ts"
import { discard } from "../../src/lib/file-trees.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { canTestBackups } from "../backups/destinations.ts"
import { openSite } from "../compose/site.ts"
import { dockerWithStandIns } from "../compose/stand-ins.ts"
import type { RealEngine } from "../support/engine.ts"
import { standInPostgres } from "../support/stand-in-databases.ts"
import { step } from "../support/steps.ts"
import { mentioned, steps } from "./page.ts"

const engine = canTestBackups ? await dockerWithStandIns() : undefined
afterAll(() => engine?.close())

const timeout = 2 * slowMinute
const tea = ["tea", "it's \\ two\nlines"]
const [jam, oil, rye, fig] = [
  ["jam", "a gift"],
  ["oil", "urgent"],
  ["rye", "sliced"],
  ["fig", "ripe"],
]

it.skipIf(!engine)("the page's steps bring the data back", { timeout: 20 * slowMinute }, async () => {
  if (!engine) return
  const shop = await openShop(engine)
  await shop.order(tea)
  await shop.order(jam)
  for (const story of [
    badMigration,
    promotedMigration,
    deletedRows,
    deletedFiles,
    failedDatabase,
    lostServer,
  ])
    await step(story.name, () => story(shop))
  expect([...steps.keys()].filter((name) => !shop.followed.has(name))).toEqual([])
})

async function badMigration({ cluster, follow, order, orders, run, sql, examples }: Shop) {
  const file = join(cluster.repository, "immunity.yaml")
  const [pipeline, migration] = [readFileSync(file, "utf8"), "api/migrations/2.sql"]
  const bad = cluster.commit("Tidy the notes", "none", {
    [migration]: "UPDATE orders SET note = NULL",
    "immunity.yaml": `${pipeline.replace("bake: 0s", "bake: 1h")}accept: [migration data orders.note]\n`,
  })
  await cluster.climb(bad, "baking")
  expect(await orders()).toEqual([
    ["tea", null],
    ["jam", null],
  ])
  await order(oil)
  await sql("UPDATE orders SET note = 'newer' WHERE item = 'jam'")

  await follow("A bad migration", 1)
  const listed = await follow("A bad migration", 2)
  const [, id = ""] = /^(\S+) +production +before the migration of rollout 2 /m.exec(listed) ?? []
  expect(id, listed).not.toBe("")
  examples.set("20270108-141530", id).set("20270108_141530", id.replaceAll("-", "_"))
  expect(await follow("Copy the lost values back", 1)).toContain(`papi_restored_${id.replaceAll("-", "_")}`)
  expect(await follow("Copy the lost values back", 2, 3, 4)).toContain("two")
  expect(await orders()).toEqual([tea, ["jam", "newer"], oil])
  expect(await sql("SELECT datname FROM pg_database")).not.toContain("restored")

  await run(mentioned("maintenance on"))
  expect(await follow("Return to the snapshot", 1, 2)).toContain("a gift")
  await run(mentioned("maintenance off"))
  await expect.poll(orders, { timeout }).toEqual([tea, jam])

  const fix = cluster.commit("Keep the notes", "none", { [migration]: "SELECT 1", "immunity.yaml": pipeline })
  await follow("Allow deployments again", 2)
  await cluster.climb(fix, "succeeded")
  expect(await orders()).toEqual([tea, jam])
}

async function promotedMigration({ cluster, follow, order, orders, examples }: Shop) {
  const [before, migration] = [await orders(), "api/migrations/3.sql"]
  const pipeline = readFileSync(join(cluster.repository, "immunity.yaml"), "utf8")
  const bad = cluster.commit("Remove old orders", "none", {
    [migration]: "DELETE FROM orders",
    "immunity.yaml": `${pipeline}accept: [migration data orders]\n`,
  })
  await cluster.climb(bad, "succeeded")
  expect(await orders()).toEqual([])
  await order(fig)

  const listed = await follow("A bad migration", 2)
  examples.set("20270108-141530", /^\S+(?= .* rollout 4 )/m.exec(listed)?.[0] ?? "none")
  expect(await follow("Return to the snapshot", 1, 2)).not.toContain(`${bad.slice(0, 7)} is live`)
  expect(await orders()).toEqual(before)

  const fix = cluster.commit("Keep old orders", "none", {
    [migration]: "SELECT 1",
    "immunity.yaml": pipeline,
  })
  await follow("Allow deployments again", 2)
  await cluster.climb(fix, "succeeded")
  expect(await orders()).toEqual(before)
}

async function deletedRows({ follow, order, orders, sql, run, chooseBackup }: Shop) {
  await run(
    "immunity backup set /root/backups --verify-every never > /root/recovery-key; immunity backup now",
  )
  await order(oil)
  await sql("DELETE FROM orders WHERE item = 'tea'; UPDATE orders SET note = 'newer' WHERE item = 'jam'")
  // The newest backup has the damage too.
  await run("immunity backup now")

  chooseBackup(await follow("Deleted rows", 1), "oldest")
  expect(await follow("Deleted rows", 2, 3, 4, 5, 6, 7)).toMatch(/count\s+-+\s+3\n/)
  // This would reuse an ID if the sequence had been set back.
  await order(rye)
  expect(await orders()).toEqual([tea, ["jam", "newer"], oil, rye])
}

async function deletedFiles({ dir, follow, receipts }: Shop) {
  const [folder = ""] = globSync(join(dir, "agent/data/papi/production/*receipts"))
  rmSync(join(folder, "tea"))
  writeFileSync(join(folder, "jam"), "jam, corrected")

  const owners = () => [folder, dirname(folder)].map((path) => [statSync(path).uid, statSync(path).mode])
  const before = owners()

  await follow("Deleted files", 1, 2, 3)
  expect(owners()).toEqual(before)
  expect(await receipts()).toEqual(["fig", "jam, corrected", "oil", "rye", "tea"])
}

async function failedDatabase({ cluster, dir, engine, follow, order, orders, run, chooseBackup }: Shop) {
  const saved = await orders()
  await run("immunity backup now")
  await order(fig)
  await follow("A failed database", 2)
  await expect.poll(orders, { timeout }).toEqual([...saved, fig])

  chooseBackup(await follow("Return the database to a backup", 1), "newest")
  expect(await follow("Return the database to a backup", 2)).toContain("end all sessions")
  expect(await orders()).toEqual(saved)
  await run(mentioned("--replaced"))
  expect(await orders()).toEqual([...saved, fig])

  const id = engine
    .command("ps", "--format", "{{.ID}} {{.Command}}", "--no-trunc")
    .match(/^\w+(?= .*postgres)/m)
  engine.command("pause", id?.[0] ?? "")
  for (const file of globSync(join(dir, "agent/services/papi/production/db/storage/**/pg_control")))
    writeFileSync(file, Buffer.alloc(8192, 1))
  engine.command("kill", id?.[0] ?? "")
  await expect.poll(async () => (await cluster.app()).word, { timeout }).toBe("Service down")

  // The service is down from the kill on, but its log has the error only after its next start.
  await expect
    .poll(() => follow("A failed database", 1), { timeout })
    .toMatch(/Service down.*database files are incompatible/s)
  expect(await follow("A failed database", 2, 3)).toMatch(/Service down.*get-your-data-back\.md/s)
  expect(await follow("Return the database to a backup", 2, 3)).toMatch(/is live in production.*sliced/s)
  expect(await orders()).toEqual(saved)
}

async function lostServer({
  cluster,
  dir,
  engine,
  follow,
  order,
  orders,
  receipts,
  run,
  chooseBackup,
  pulled,
}: Shop) {
  await order(fig)
  const saved = [await orders(), await receipts()]
  await run("immunity backup now")
  await order(["ale", "after the backup"])
  await cluster.plane.end()
  await run("immunity agent stop --yes")
  engine.clear()
  for (const image of imagesIn(engine))
    if (!pulled.includes(image) && imagesIn(engine).includes(image)) engine.command("rmi", "--force", image)
  engine.command("network", "prune", "--force")
  await discard(dir)

  chooseBackup(await follow("Recover from a backup of your choice", 1), "newest")
  expect(await follow("Recover from a backup of your choice", 2)).toMatch(
    /end all sessions.*immunity service install/s,
  )
  cluster.serve()
  await expect.poll(async () => [await orders(), await receipts()], { timeout }).toEqual(saved)
  await cluster.quiet()
  expect(await follow("A lost server", 5)).toMatch(/is live in production.*ripe/s)
}

const imagesIn = ({ command }: RealEngine): readonly string[] =>
  command("images", "--quiet").trim().split("\n")

type Shop = Awaited<ReturnType<typeof openShop>>

async function openShop(engine: RealEngine) {
  await standInPostgres(engine.socket, "postgres:17")
  const pulled = imagesIn(engine)
  const input = fileURLToPath(import.meta.resolve("./application.ts"))
  const { output } = await build({ input, platform: "node", external: "pg-native", write: false })
  const { cluster, text } = await openSite(engine, {
    keys: `compose: { services: { api: { role: instance, port: 8000 }, db: service } }
release: { service: api, run: node server.mjs migrate, copy: true }`,
    region: "size: 1, compare: none, bake: 0s",
    files: {
      "compose.yml": `services:
  api:
    build: api
    environment: { DATABASE_URL: "postgres://papi:secret@db/papi" }
    volumes: ["receipts:/app/receipts"]
    depends_on: [db]
  db:
    image: postgres:17
    environment: { POSTGRES_USER: papi, POSTGRES_PASSWORD: secret }
    volumes: ["rows:/var/lib/postgresql/data"]
volumes: { receipts: , rows: }
`,
      "api/Dockerfile": 'FROM node:24\nWORKDIR /app\nCOPY . .\nCMD ["node", "server.mjs"]\n',
      "api/server.mjs": output[0].code,
      "api/migrations/1.sql":
        "CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, item text, note text)",
    },
  })
  const { dir } = cluster.plane.options
  /** What the reader replaces in the page's commands. */
  const examples = new Map([
    ["shop#7", "papi#2"],
    ["shop", "papi"],
    ["/root/", `${cluster.dir}/`],
    ["/var/lib/immunity", dir],
  ])
  const env = {
    ...process.env,
    PATH: `${resolve("bin")}:${process.env.PATH}`,
    DOCKER_HOST: `unix://${engine.socket}`,
    IMMUNITY_DIR: dir,
    IMMUNITY_SERVER: cluster.url,
  }
  /** Runs commands of the page in a shell, and agrees to each question. */
  async function run(commands: string): Promise<string> {
    const script = [...examples]
      .reduce((all, [example, real]) => all.replaceAll(example, real), commands)
      .replace(
        /^immunity (rollback|lock release|snapshot restore|services (apply|restore)|maintenance) .*/gm,
        "$& --yes",
      )
    const { promise, resolve } = Promise.withResolvers<string>()
    const shell = execFile(
      "bash",
      ["-eo", "pipefail", "-c", `exec 2>&1\n${script}`],
      { env, cwd: cluster.dir, timeout },
      (_, all) => resolve(all),
    )
    const printed = await promise
    expect(shell.exitCode, `${script}\n${printed}`).toBe(exit.ok)
    return printed
  }
  const followed = new Set<string>()
  const get = async (path: string): Promise<readonly unknown[]> => JSON.parse(await text(path))
  return {
    ...{ cluster, dir, engine, pulled, examples, followed, run },
    async follow(section: string, ...numbers: readonly number[]): Promise<string> {
      let printed = ""
      for (const name of numbers.map((number) => `${section} ${number}`)) {
        const commands = steps.get(name)
        if (!commands) throw new Error(`the page has no commands in the step "${name}"`)
        followed.add(name)
        printed += await run(commands)
      }
      return printed
    },
    chooseBackup(listed: string, which: "oldest" | "newest"): void {
      const names = listed.match(/^\d{8}-\S+(?= +complete)/gm)?.sort()
      examples.set("20270108-030000-4f2", names?.at(which === "oldest" ? 0 : -1) ?? "none")
    },
    sql: (statements: string) =>
      run(`immunity services console shop db --region production <<'SQL'\n${statements}\nSQL`),
    order: async ([item = "", note = ""]: readonly string[]) =>
      expect(await get(`/orders?${new URLSearchParams({ item, note })}`)).toContainEqual([item, note]),
    orders: () => get("/orders"),
    receipts: () => get("/receipts"),
  }
}
