import { execFile } from "node:child_process"
import {
  chmodSync,
  closeSync,
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join, resolve } from "node:path"
import { promisify } from "node:util"
import { buildImage } from "../../providers/containers/build.ts"
import { callEngine } from "../../providers/containers/wire.ts"

const run = promisify(execFile)

/**
 * Builds the smallest image that runs `node`, without a registry: this Node with its libraries, and `more`
 * programs and folders of this machine by their paths. Returns its id, for use in `FROM`.
 */
export async function buildBaseImage(socket: string, more: readonly string[] = []): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), "immunity-base-"))
  try {
    await fill(root)
    for (const path of more) await copyWithLibraries(path, root)
    const spec = { context: root, commit: undefined, network: "none" } as const
    const digest = await buildImage(socket, spec, () => undefined, AbortSignal.timeout(600_000))
    const id = digest.slice("sha256:".length)
    // Builds may use only images that have a name.
    const query = { repo: "localhost/node-base", tag: id.slice(0, 12) }
    await callEngine(socket, {
      method: "POST",
      path: `/images/${id}/tag`,
      query,
      signal: AbortSignal.timeout(60_000),
    })
    return id
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

async function fill(root: string): Promise<void> {
  for (const folder of ["usr/bin", "etc", "tmp", "app", "proc", "sys", "dev", "run"])
    mkdirSync(join(root, folder), { recursive: true })
  chmodSync(join(root, "tmp"), 0o1777)
  await copyNode(root)
  symlinkSync("usr/bin", join(root, "bin"))
  writeFileSync(join(root, "etc/passwd"), "root:x:0:0:root:/:/none\napp:x:60600:60600:app:/app:/none\n")
  writeFileSync(join(root, "etc/group"), "root:x:0:\napp:x:60600:\n")
  writeFileSync(join(root, "etc/nsswitch.conf"), "hosts: files dns\n")
  writeFileSync(join(root, "Dockerfile"), "FROM scratch\nCOPY . /\nWORKDIR /app\n")
  writeFileSync(join(root, ".dockerignore"), "Dockerfile\n.dockerignore\n")
}

/** Puts this Node into /opt/node, with the libraries that some keep beside it. */
async function copyNode(root: string): Promise<void> {
  const own = join(dirname(dirname(process.execPath)), "lib")
  const node = join(root, "opt/node/bin/node")
  for (const folder of ["bin", "lib"]) mkdirSync(join(root, "opt/node", folder), { recursive: true })
  copyFileSync(process.execPath, node)
  chmodSync(node, 0o755)
  // Symbols are a quarter of the file; without `strip`, the image is only larger.
  await run("strip", [node]).catch(() => undefined)
  symlinkSync("/opt/node/bin/node", join(root, "usr/bin/node"))
  for (const library of await libraries(process.execPath))
    if (dirname(resolve(library)) === own)
      copyFileSync(library, join(root, "opt/node/lib", basename(library)))
    else copyLibrary(library, root)
}

/** Copies a file, or a folder with its content, to the same path below `root`. */
async function copyWithLibraries(path: string, root: string): Promise<void> {
  const copy = join(root, path)
  const found = lstatSync(path)
  if (lstatSync(copy, { throwIfNoEntry: false }) && !found.isDirectory()) return
  mkdirSync(dirname(copy), { recursive: true })
  if (found.isDirectory()) {
    mkdirSync(copy, { recursive: true })
    for (const name of readdirSync(path)) await copyWithLibraries(join(path, name), root)
  } else if (found.isSymbolicLink()) {
    symlinkSync(readlinkSync(path), copy)
    if (existsSync(path)) await copyWithLibraries(resolve(dirname(path), readlinkSync(path)), root)
  } else {
    copyFileSync(path, copy)
    await copyLibraries(path, root)
  }
}

async function copyLibraries(program: string, root: string): Promise<void> {
  for (const library of await libraries(program)) copyLibrary(library, root)
}

function copyLibrary(library: string, root: string): void {
  mkdirSync(join(root, dirname(library)), { recursive: true })
  copyFileSync(library, join(root, library))
}

/** The paths of the shared libraries that a program is linked with; none for a static program or another file. */
async function libraries(path: string): Promise<readonly string[]> {
  if (!isProgram(path)) return []
  const { stdout } = await run("ldd", [path]).catch((error: { readonly code?: unknown }) => {
    // ldd exits with 1 for a program that is linked statically.
    if (error.code !== 1) throw error
    return { stdout: "" }
  })
  return stdout
    .split("\n")
    .map((line) => line.match(/=> (\/\S+)/)?.[1] ?? line.match(/^\s*(\/\S+)/)?.[1])
    .filter((path) => path !== undefined)
}

/** Whether a file is in the kernel's format for programs and libraries, ELF. */
function isProgram(path: string): boolean {
  const file = openSync(path, "r")
  try {
    const start = Buffer.alloc(4)
    readSync(file, start)
    return start.equals(Buffer.from("\x7fELF"))
  } finally {
    closeSync(file)
  }
}
