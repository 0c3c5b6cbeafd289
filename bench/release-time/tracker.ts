import { execFile } from "node:child_process"
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { promisify } from "node:util"
import { parseDocument } from "yaml"
import { Cluster, git } from "../../test/support/cluster.ts"

export const app = "tracker"

const account = { username: "explorer@example.com", password: "secret of explorer@example.com" }

/** Starts a control plane, adds the tracker of `bench/incidents` with the file that `init` writes, and removes everything after `use`. */
export async function withTracker<T>(use: (cluster: Cluster) => Promise<T>): Promise<T> {
  const cluster = await Cluster.open(2, () => "", { app: "bench/incidents/tracker" })
  try {
    await init(cluster)
    cluster.serve()
    await cluster.add(cluster.plane, app)
    return await use(cluster)
  } finally {
    for (const name of await cluster.close()) console.error(`left behind: ${name}`)
  }
}

/** Returns the time at which the commit was made. */
export function commit(
  { repository }: Cluster,
  subject: string,
  files: Readonly<Record<string, string>> = {},
): number {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(repository, name), text)
  git(repository, "add", "--all")
  git(repository, "-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "-qm", subject)
  return Date.now()
}

/** Changes only the ports of the file, and gives the explorer an account. */
async function init(cluster: Cluster): Promise<void> {
  const { repository, plane, ports } = cluster
  const file = join(repository, "immunity.yaml")
  rmSync(file)
  cpSync(join(import.meta.dirname, "tracker-database.js"), join(repository, "database.js"))
  const manifest = { name: app, type: "module", scripts: { start: "node server.js" } }
  commit(cluster, "Add the tracker", { "package.json": JSON.stringify(manifest) })
  const env = { ...process.env, IMMUNITY_SERVER: plane.url, IMMUNITY_DIR: plane.options.dir }
  await promisify(execFile)(resolve(plane.program), ["init", "--app", app], { cwd: repository, env })
  const written = parseDocument(readFileSync(file, "utf8"))
  if (!written.has("explore")) throw new Error("init did not enable the exploration; install Chromium")
  for (const region of [0, 1]) written.setIn(["regions", region, "listen"], ports[region + 1])
  written.set("explore", { account })
  commit(cluster, "Deploy with Immunity", { "immunity.yaml": String(written) })
}
