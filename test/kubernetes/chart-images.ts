import { execFile } from "node:child_process"
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import type { OwnEngine } from "../../src/tools/containers/own-engine.ts"
import { buildCommit } from "../support/build-commit.ts"
import { programs, type RealCluster } from "../support/kubernetes.ts"

const run = promisify(execFile)

export type Builder = { readonly engine: OwnEngine; readonly cluster: RealCluster; readonly dir: string }

/** The last release with chart version 1. */
export const oldCommit = "73b371d"

/** Gives the nodes `localhost/immunity` and its PostgreSQL image. */
export async function loadImages({ engine, cluster, dir }: Builder): Promise<void> {
  const archive = join(dir, "images.tar")
  await saveImages(engine, ".", "localhost/immunity", archive)
  load(cluster, archive)
  rmSync(archive)
}

/** The same for `localhost/old`. A released commit never changes, so its images are kept beside the programs. */
export async function loadOldImages({ engine, cluster, dir }: Builder): Promise<void> {
  const archive = join(dirname(programs), "images", `${oldCommit}.tar`)
  if (!existsSync(archive)) {
    const checkout = join(dir, oldCommit)
    buildCommit(oldCommit, checkout)
    mkdirSync(dirname(archive), { recursive: true })
    await saveImages(engine, checkout, "localhost/old", `${archive}.${process.pid}`)
    renameSync(`${archive}.${process.pid}`, archive)
  }
  load(cluster, archive)
}

function load(cluster: RealCluster, archive: string): void {
  if (!cluster.load(archive).includes("-postgres")) throw new Error(`the nodes did not import ${archive}`)
}

async function saveImages(engine: OwnEngine, checkout: string, name: string, archive: string): Promise<void> {
  await run("node", ["scripts/image.ts", "--engine", engine.socket], { cwd: checkout })
  const [file, ...before] = engine.command
  const call = (...args: readonly string[]) => run(file, [...before, ...args], { env: engine.env })
  for (const suffix of ["", "-postgres"]) await call("tag", `localhost/immunity${suffix}`, `${name}${suffix}`)
  const multiImageFlags = engine.kind === "podman" ? ["--multi-image-archive"] : []
  await call("save", ...multiImageFlags, "--output", archive, name, `${name}-postgres`)
}
