import { execFile, execFileSync } from "node:child_process"
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { promisify } from "node:util"
import { expect } from "vitest"
import { parse } from "yaml"
import { findNamespaces } from "../../../preflight/throwaway/namespaces.ts"
import { testFolder } from "../../../testing/folders.ts"
import { processesOf } from "../../demo/leftovers.ts"

export const canIsolate = !("missing" in findNamespaces())

export const server = (before: string, port = "process.env.PORT"): string => `const fs = require("node:fs")
${before}
require("node:http").createServer((request, response) => {
  response.statusCode = ["/", "/api/health"].includes(request.url) ? 200 : 404
  response.end()
}).listen(${port}, "127.0.0.1")
`

type Files = Readonly<Record<string, string | object>>

type Options = {
  readonly args?: readonly string[]
  /** The folder of the repository in which init runs. */
  readonly folder?: string
  readonly engine?: string | undefined
  /** Whether it also tries an exploration, which takes several seconds. */
  readonly explores?: boolean
  /** The user that runs it, if the test is root. */
  readonly uid?: number | undefined
}

/** Starts `immunity init` in a new repository. */
export function start(
  files: Files,
  { args = [], folder: subfolder = "", engine = "/missing", explores = false, uid }: Options = {},
) {
  const root = testFolder()
  const [repository, temporary] = [join(root, "shop"), join(root, "tmp")]
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(repository, name)), { recursive: true })
    writeFileSync(join(repository, name), typeof content === "string" ? content : JSON.stringify(content))
  }
  mkdirSync(temporary)
  for (const open of [root, temporary]) chmodSync(open, 0o755)
  execFileSync("git", ["init", "--quiet"], { cwd: repository })
  if (uid !== undefined) execFileSync("chown", ["-R", `${uid}:${uid}`, root])
  const env = {
    ...process.env,
    TMPDIR: temporary,
    DOCKER_HOST: `unix://${engine}`,
    IMMUNITY_SERVER: "http://127.0.0.1:1",
    FROM_SHELL: "private",
    ...(uid !== undefined && { HOME: root }),
  }
  const folder = join(repository, subfolder)
  const running = promisify(execFile)(
    process.execPath,
    [
      resolve("dist/src/main.js"),
      "init",
      ...args,
      ...(explores ? [] : ["--no-explore"]),
      ...(canIsolate ? [] : ["--trial-network"]),
    ],
    { cwd: folder, env, ...(uid !== undefined && { uid, gid: uid }) },
  )
  const leftovers = () => [
    ...readdirSync(temporary).filter((name) => name.startsWith("immunity-throwaway")),
    ...processesOf(temporary),
  ]
  return { running, folder, temporary, leftovers }
}

export async function init(files: Files, options?: Options) {
  const { running, folder, leftovers } = start(files, options)
  const { stdout, stderr } = await running
  expect(leftovers()).toEqual([])
  return { stdout, stderr, folder, file: parse(readFileSync(join(folder, "immunity.yaml"), "utf8")) }
}

/** Runs `immunity init --check` in the folder of an earlier `init`. */
export const check = (
  folder: string,
  engine = "/missing",
  args: readonly string[] = [],
  { explores = false } = {},
) =>
  promisify(execFile)(
    process.execPath,
    [
      resolve("dist/src/main.js"),
      "init",
      "--check",
      ...args,
      ...(explores ? [] : ["--no-explore"]),
      ...(canIsolate ? [] : ["--trial-network"]),
    ],
    { cwd: folder, env: { ...process.env, DOCKER_HOST: `unix://${engine}` } },
  )
