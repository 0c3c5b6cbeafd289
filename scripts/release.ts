// Builds the tarball, the images, the Helm chart and their checksums. It publishes nothing.
// node scripts/release.ts [--out FOLDER] [--engine SOCKET] [--results FOLDER]

import { execFileSync } from "node:child_process"
import { createWriteStream, existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { pipeline } from "node:stream/promises"
import { parseArgs } from "node:util"
import { errorText } from "../src/lib/error-text.ts"
import { version } from "../src/lib/version.ts"
import { callEngine, open } from "../src/providers/containers/wire.ts"
import { startEngine } from "../src/tools/containers/own-engine.ts"
import { removeFolder, temporaryFolder } from "../src/tools/demo/leftovers.ts"
import { fetchedPrograms } from "../test/support/fetched.ts"
import { readTree } from "./jobs/history.ts"
import { allJobs } from "./jobs/jobs.ts"
import { carriedOver, readRecord } from "./jobs/record.ts"
import { readResults, resultsFolderOf, unproven } from "./jobs/results.ts"

const [number = "", commit] = version.split("+")
const { values: options } = parseArgs({
  options: { out: { type: "string" }, engine: { type: "string" }, results: { type: "string" } },
})
const out = resolve(options.out ?? `release/${number}`)
const helm = [join(fetchedPrograms("helm", "IMMUNITY_HELM"), "helm")].find(existsSync) ?? "helm"

const run = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).trim()

await release().catch((error: unknown) => {
  process.stderr.write(`release: ${errorText(error)}\n`)
  process.exitCode = 1
})

async function release(): Promise<void> {
  if (commit === undefined || run("git", "status", "--porcelain") !== "")
    throw new Error("a release is built from a commit; commit or remove the changes that git status lists")
  requireCompleteRun(run("git", "rev-parse", "HEAD"))
  if (existsSync(out) && readdirSync(out).length > 0)
    throw new Error(`${out} is not empty; remove it, or choose another folder with --out`)
  mkdirSync(out, { recursive: true })
  packageChart()
  await withEngine(saveImages)
  run("npm", "pack", "--silent", "--pack-destination", out)
  // Written last, so that only a complete release has checksums.
  const sums = execFileSync("sha256sum", readdirSync(out).toSorted(), { cwd: out, encoding: "utf8" })
  writeFileSync(join(out, "SHA256SUMS"), sums)
  process.stdout.write(`Immunity ${version} is in ${out}:\n${sums}`)
}

function requireCompleteRun(head: string): void {
  const results = readResults(options.results ?? resultsFolderOf(head))
  const jobs = allJobs()
  const missing = unproven(jobs, [...results, ...carriedOver(readRecord(), jobs, readTree(head))], head)
  if (missing.length > 0)
    throw new Error(
      `${missing.length} test jobs have not passed on this commit, such as "${missing[0]?.name}"; run npm run suite -- all`,
    )
}

/** Helm names the file after the chart's own version, which could be taken for that of the package. */
function packageChart(): void {
  run(helm, "package", "deploy/kubernetes", "--app-version", number, "--destination", out)
  const [packaged = ""] = readdirSync(out)
  renameSync(join(out, packaged), join(out, `immunity-chart-${number}.tgz`))
}

async function withEngine(use: (socket: string) => Promise<void>): Promise<void> {
  if (options.engine !== undefined) return use(options.engine)
  const dir = temporaryFolder("immunity-release")
  const engine = await startEngine(join(dir, "engine"))
  try {
    if ("impossible" in engine)
      throw new Error(`${engine.impossible}, or name a running engine with --engine`)
    await use(engine.socket)
  } finally {
    if ("close" in engine) engine.close()
    removeFolder(dir)
  }
}

/** The chart appends -postgres to the image's name. Podman 4.3 cannot load these archives if they are compressed. */
async function saveImages(socket: string): Promise<void> {
  run(process.execPath, "scripts/image.ts", "--engine", socket)
  const signal = AbortSignal.timeout(1_800_000)
  for (const suffix of ["", "-postgres"]) {
    const query = { repo: "localhost/immunity", tag: `${number}${suffix}` }
    await callEngine(socket, {
      method: "POST",
      path: `/images/localhost/immunity${suffix}/tag`,
      query,
      signal,
    })
    const archive = await open(socket, {
      method: "GET",
      path: `/images/${query.repo}:${query.tag}/get`,
      signal,
    })
    await pipeline(archive, createWriteStream(join(out, `immunity-image-${query.tag}.tar`)))
  }
}
