// The manual's commands for reverting a migration, with Knex and PostgreSQL, under traffic.

import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { describe, expect, it, onTestFinished } from "vitest"
import { sharedFolder } from "../../src/testing/folders.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { Traffic } from "../apps/traffic.ts"
import { blocks } from "../manual/pages.ts"
import { Cluster } from "../support/cluster.ts"
import { commandLineOf } from "../support/for-tests.ts"
import { postgresBin } from "../support/postgres.ts"
import { openPostgres } from "./databases.ts"
import { knex } from "./knex.ts"

const pipeline = (port: number | undefined, bake: string): string => `version: 1
app: papi
start: ${knex.start}
release: { run: ${knex.migrate}, copy: {} }
processes: { worker: node worker.js }
run: { config: env, health: { every: 500ms, timeout: 20s, healthy: 1 } }
accept: [migration breaks orders.note, migration pause]
regions:
  - { name: production, listen: ${port}, compare: none, bake: ${bake} }
`

/** The web process and the worker both write the column, and the worker records its failures. */
const code = (column: string): Readonly<Record<string, string>> => ({
  "server.js": (knex.sources["server.js"] ?? "").replaceAll(/\bnote\b/g, column),
  "worker.js": `const knex = require("knex")(require("./knexfile.js"))
let isStopping = false
process.on("SIGTERM", () => (isStopping = true))
async function work() {
  await knex("orders").insert({ user_id: 1, ${column}: "job", price: 1 })
    .catch((error) => knex("users").insert({ email: error.message.slice(-200) }))
  if (isStopping) process.exit(0)
  setTimeout(work, 100)
}
work()
`,
})

const addUser = `exports.up = (knex) => knex("users").insert({ email: "ana@example.com" })
exports.down = async () => {}
`

const rename = (from: string, to: string): string =>
  `(knex) => knex.schema.alterTable("orders", (t) => t.renameColumn("${from}", "${to}"))`

/** The lines of the manual's block that contains `text`, as arguments. */
function manualCommands(text: string, release: string): readonly (readonly string[])[] {
  const block = blocks.find(
    ({ file, code }) => file === "docs/deploy/database-changes.md" && code.includes(text),
  )
  if (!block) throw new Error(`the manual has no block with "${text}"`)
  const own: Readonly<Record<string, string>> = { shop: "papi", "7be2d4e": release }
  return block.code
    .trim()
    .split("\n")
    .map((line) => {
      const [, ...words] = [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)
      const args = words.map((word) => own[word] ?? word)
      return args[0] === "run" ? args : [...args, "--yes"]
    })
}

const emptyFolder = sharedFolder()
const isInstalled = postgresBin !== undefined && knex.needs.every((file) => existsSync(file))

describe.skipIf(!isInstalled).for([
  { state: "live", bake: "0s" },
  { state: "halted", bake: "1h" },
])("a release that has renamed a column and is $state", ({ state, bake }) => {
  it("is reverted as the manual says, without losing a write", { timeout: 10 * slowMinute }, async () => {
    const cluster = await Cluster.open(1, ([port]) => pipeline(port, "0s"), { app: emptyFolder })
    const database = await openPostgres()
    onTestFinished(async () => {
      await cluster.close()
      await database.close()
    }, slowMinute)
    const immunity = async (...args: readonly string[]): Promise<void> => {
      const ran = await commandLineOf(cluster)(...args)
      expect(ran.code, `${args.join(" ")}: ${ran.stdout}${ran.stderr}`).toBe(0)
    }
    knex.vendor?.(cluster.repository)
    mkdirSync(join(cluster.repository, "node_modules/.bin"))
    symlinkSync("../knex/bin/cli.js", join(cluster.repository, "node_modules/.bin/knex"))
    cluster.serve()
    await cluster.add()
    writeFileSync(join(cluster.dir, ".env"), `DATABASE_URL=${database.url}\n`)
    await immunity("config", "import", "papi", join(cluster.dir, ".env"), "--reason=setup", "--yes")
    const good = cluster.commit("Open the shop", "none", {
      ...knex.sources,
      ...code("note"),
      "migrations/1_user.js": addUser,
    })
    await cluster.climb(good, "succeeded")

    const traffic = new Traffic(`http://127.0.0.1:${cluster.ports[1]}`, ["/"], true)
    onTestFinished(() => traffic.stop())
    const moreWrites = async (): Promise<void> => {
      const wanted = traffic.writes.length + 10
      await cluster.until("more writes", async () => traffic.writes.length >= wanted || undefined, slowMinute)
    }
    const bad = cluster.commit("Rename the note", "none", {
      ...code("comment"),
      "migrations/2_rename.js": `exports.up = ${rename("note", "comment")}\nexports.down = ${rename("comment", "note")}\n`,
      "immunity.yaml": pipeline(cluster.ports[1], bake),
    })
    await cluster.climb(bad, state === "live" ? "succeeded" : "baking")
    await moreWrites()
    if (state === "halted") await immunity("halt", "papi", "--reason", "wrong totals", "--yes")
    const refused = await commandLineOf(cluster)("rollback", "papi", "--reason", "too early", "--yes")
    expect(refused.stderr).toContain("immunity override")

    for (const args of manualCommands("migrate:down", good.slice(0, 7))) await immunity(...args)
    expect((await cluster.app()).regions[0]?.serving?.commit).toBe(good.slice(0, 7))
    await moreWrites()
    expect(await database.sql("SELECT max(name) FROM knex_migrations")).toBe("1_user.js")

    const fix = cluster.commit("Fix the totals", "none", {
      "immunity.yaml": pipeline(cluster.ports[1], "0s"),
    })
    for (const args of manualCommands("lock release", "")) await immunity(...args)
    await cluster.climb(fix, "succeeded")
    await moreWrites()
    await traffic.stop()

    const stored = await database.sql("SELECT comment FROM orders WHERE comment LIKE 'note-%'")
    expect(stored.split("\n").toSorted()).toEqual(traffic.writes.toSorted())
    expect(traffic.failures.filter((failure) => !failure.includes("<title>Maintenance"))).toEqual([])
    expect(await database.sql("SELECT email FROM users"), "the workers' failures").toBe("ana@example.com")
  })
})
