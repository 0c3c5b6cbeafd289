// Builds the images of compose.yaml without a registry, from programs of this machine:
// node scripts/image.ts [--engine SOCKET]

import { execFileSync } from "node:child_process"
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { errorText } from "../src/lib/error-text.ts"
import { buildImage } from "../src/providers/containers/build.ts"
import { dockerEngine } from "../src/providers/containers/index.ts"
import { callEngine } from "../src/providers/containers/wire.ts"
import { buildBaseImage } from "../src/tools/containers/base-image.ts"
import { installedPostgres, postgresDockerfile } from "./image/postgres.ts"
import { runtimeLibraries } from "./libraries.ts"

/** Tools of the launcher, of agents, builds and tests, and of the Dockerfile. */
const tools =
  "cat chmod chown cp dirname env getent git git-upload-pack grep head id install ln ls mkdir mv prlimit readlink rm sed setpriv sh sleep ssh tar true unshare"
const sockets = ["/var/run/docker.sock", "/run/podman/podman.sock"]
const checkout = resolve(import.meta.dirname, "..")
const print = (line: string): void => void process.stdout.write(`${line}\n`)
const soon = () => AbortSignal.timeout(600_000)

const { values: given } = parseArgs({ options: { engine: { type: "string" } } })
const socket = given.engine ?? sockets.find((path) => existsSync(path))
const missing = `no engine answers at ${sockets.join(" or ")}; start one, such as systemctl start podman.socket, or name its socket with --engine`
await (socket === undefined ? Promise.reject(new Error(missing)) : buildAll(socket)).catch(
  (error: unknown) => {
    process.stderr.write(`image: ${errorText(error)}\n`)
    process.exitCode = 1
  },
)

async function buildAll(socket: string): Promise<void> {
  const programs = tools.split(" ").flatMap(pathOf)
  const base = await buildBaseImage(socket, [...programs, ...gitOverHttp()])
  await name(socket, base, "immunity-base")
  const { files } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")) as {
    readonly files: readonly string[]
  }
  const dockerfile = readFileSync(join(checkout, "Dockerfile"), "utf8")
  const onBase = dockerfile.replace(/^ARG BASE=.*$/m, `ARG BASE=${base}`)
  const image = await build(socket, onBase, [
    ".dockerignore",
    "package.json",
    "package-lock.json",
    "scripts/libraries.ts",
    "scripts/image/copy-package.ts",
    ...files,
    ...runtimeLibraries(),
  ])
  await name(socket, image, "immunity")
  const postgres = installedPostgres()
  if (!postgres)
    return print("localhost/immunity-postgres: not built, Debian's package postgresql is missing")
  const below = await buildBaseImage(socket, [...programs, ...postgres.files])
  const server = await build(socket, postgresDockerfile(below, postgres.bin), ["scripts/image/postgres.sh"])
  await name(socket, server, "immunity-postgres")
}

/** Builds a Dockerfile over these files of the checkout; returns the id of the image. */
async function build(socket: string, dockerfile: string, files: readonly string[]): Promise<string> {
  const context = mkdtempSync(join(tmpdir(), "immunity-image-"))
  let log = ""
  try {
    for (const file of files)
      cpSync(join(checkout, file), join(context, file), { recursive: true, verbatimSymlinks: true })
    writeFileSync(join(context, "Dockerfile"), dockerfile)
    const spec = { context, commit: undefined, network: "none" } as const
    const gather = (chunk: Uint8Array) => {
      log += Buffer.from(chunk).toString()
    }
    return (await buildImage(socket, spec, gather, soon())).slice("sha256:".length)
  } catch (error) {
    throw new Error(`the image was not built: ${error}\n${log.slice(-2_000)}`)
  } finally {
    rmSync(context, { recursive: true, force: true })
  }
}

async function name(socket: string, id: string, name: string): Promise<void> {
  const query = { repo: `localhost/${name}`, tag: "latest" }
  await callEngine(socket, { method: "POST", path: `/images/${id}/tag`, query, signal: soon() })
  const image = await dockerEngine({ socket, owner: "nobody" }).image(`sha256:${id}`, soon())
  print(`localhost/${name}: ${Math.round((image?.bytes ?? 0) / 1e6)} MB`)
}

function pathOf(program: string): readonly string[] {
  const folders = (process.env.PATH ?? "").split(":").filter((folder) => folder.startsWith("/"))
  const found = folders.map((folder) => join(folder, program)).find((path) => existsSync(path))
  return found === undefined ? [] : [found]
}

/** The helpers that git runs for http and https, and the authorities that they trust. */
function gitOverHttp(): readonly string[] {
  const folder = execFileSync("git", ["--exec-path"], { encoding: "utf8" }).trim()
  const helpers = ["git-remote-http", "git-remote-https"].map((name) => join(folder, name))
  return [...helpers, "/etc/ssl/certs/ca-certificates.crt"].filter((path) => existsSync(path))
}
