import { readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../src/testing/folders.ts"
import { serveForTest } from "../../src/testing/http-server.ts"
import { immunity } from "../support/run.ts"

/** `moduleLoadList` names Node's internal modules, which the hook does not see. */
const recorder = `const { writeFileSync } = require("node:fs")
const loaded = []
require("node:module").registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) })
process.on("exit", () => writeFileSync(__filename + ".log", [...loaded, ...process.moduleLoadList].join("\\n")))`

/** Runs a command against a server that has nothing to list, and returns the modules that it loaded. */
async function modulesOf(
  command: string,
  env: Readonly<Record<string, string>> = {},
): Promise<readonly string[]> {
  const file = join(testFolder(), "recorder.cjs")
  writeFileSync(file, recorder)
  const address = await serveForTest((_, response) => response.end("[]"))
  const ran = await immunity(command.split(" "), {
    NODE_OPTIONS: `--require ${file}`,
    IMMUNITY_SERVER: `http://${address}`,
    IMMUNITY_TOKEN: "token",
    ...env,
  })
  expect(ran.code, ran.stderr).toBe(0)
  return readFileSync(`${file}.log`, "utf8")
    .replaceAll(`file://${resolve("dist")}/`, "")
    .split("\n")
}

const librariesIn = (modules: readonly string[]): readonly string[] => [
  ...new Set(modules.flatMap((url) => /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1] ?? [])),
]

it.each(["status", "ls", "drift shop", "pause shop --reason why --yes"])(
  "`immunity %s` loads no server code, no library but commander, and not Node's fetch",
  async (command) => {
    const modules = await modulesOf(command)
    expect(librariesIn(modules)).toEqual(["commander"])
    expect(modules).toContain("NativeModule http")
    expect(modules.filter((name) => name.includes("undici"))).toEqual([])
    const allowed = /^src\/(main\.js|lib\/|cli\/(?!local)|api\/contract\/|core\/model\/)/
    expect(modules.filter((name) => name.startsWith("src/") && !allowed.test(name))).toEqual([])
  },
)

it("`immunity status` does not load the commands that change something", async () => {
  const modules = await modulesOf("status")
  expect(modules).toContain("src/cli/remote/status-commands.js")
  expect(modules).not.toContain("src/cli/remote/command-table.js")
})

it("a command that names no application loads the YAML parser to read immunity.yaml", async () => {
  const file = join(testFolder(), "immunity.yaml")
  writeFileSync(file, "app: shop\n")
  expect(librariesIn(await modulesOf("drift", { IMMUNITY_CONFIG: file }))).toEqual(["commander", "yaml"])
})
