import { execFile } from "node:child_process"
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

const run = promisify(execFile)

/** A public application with its repository, and changes that its developers could make. */
export type Package = {
  readonly name: string
  /** Downloads its files into an empty folder. Throws when the package registry cannot be reached. */
  readonly fetch: (folder: string) => Promise<void>
  readonly good: (folder: string) => void
  /** Adds a mistake to its code or configuration, after which some requests fail. */
  readonly bad: (folder: string) => void
  /** The paths that users request. */
  readonly paths: readonly string[]
}

export const packages: readonly Package[] = [
  {
    name: "json-server",
    async fetch(folder) {
      writeJson(join(folder, "package.json"), {
        name: "posts",
        scripts: { start: "json-server --watch db.json" },
        dependencies: { "json-server": "0.17.4" },
      })
      writeJson(join(folder, "db.json"), { posts: [{ id: 1, title: "First" }] })
      await install(folder)
    },
    good: (folder) =>
      writeJson(join(folder, "db.json"), {
        posts: [
          { id: 1, title: "First" },
          { id: 2, title: "Second" },
        ],
      }),
    bad(folder) {
      writeJson(join(folder, "json-server.json"), { middlewares: ["./greet.js"] })
      writeFileSync(
        join(folder, "greet.js"),
        `module.exports = (request, response, next) => {
  if (request.path.startsWith("/posts")) response.set("x-greeting", "Hello " + request.user.name)
  next()
}
`,
      )
    },
    paths: ["/", "/posts", "/posts/1"],
  },
  {
    name: "http-server",
    fetch: (folder) => published("http-server@14.1.1", folder),
    good: (folder) => appendFileSync(join(folder, "README.md"), "\nServed by several instances.\n"),
    bad: (folder) =>
      slip(join(folder, "lib/core/index.js"), "req.statusCode || 200", "req.statusCode || 500"),
    paths: ["/", "/README.md", "/package.json"],
  },
  {
    name: "peer",
    fetch: (folder) => published("peer@1.0.2", folder),
    good: (folder) => slip(join(folder, "dist/bin/peerjs.js"), "expire_timeout:5e3", "expire_timeout:6e3"),
    bad: (folder) =>
      slip(join(folder, "dist/bin/peerjs.js"), ".send(t.generateClientId(", ".send(t.newClientId("),
    paths: ["/", "/peerjs/id"],
  },
]

/** The files of a published package as a repository, with its dependencies installed beside them. */
async function published(name: string, folder: string): Promise<void> {
  const packed = join(folder, ".packed")
  mkdirSync(packed)
  const { stdout } = await run("npm", ["pack", name, "--silent", "--pack-destination", packed], {
    cwd: packed,
  })
  await run("tar", ["-x", "-f", join(packed, stdout.trim()), "-C", folder, "--strip-components=1"])
  rmSync(packed, { recursive: true })
  // Development tools are a thousand packages, and none of them runs here.
  await run("npm", ["pkg", "delete", "devDependencies"], { cwd: folder })
  await install(folder)
}

/** Installs packages as after a clone, where the lock file is committed and the packages are not. */
async function install(folder: string): Promise<void> {
  writeFileSync(join(folder, ".gitignore"), "node_modules\n")
  await run("npm", ["install", "--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund"], { cwd: folder })
}

function slip(file: string, from: string, to: string): void {
  const text = readFileSync(file, "utf8")
  if (!text.includes(from)) throw new Error(`${file} does not say ${from}`)
  writeFileSync(file, text.replace(from, to))
}

const writeJson = (file: string, value: unknown): void =>
  writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`)
