import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { artifactFolder } from "../../../agent/artifacts.ts"
import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import type { RunPolicy } from "../../../core/model/policy.ts"
import { errorText } from "../../../lib/error-text.ts"
import { type Throwaway, ThrowawayUnavailable } from "../../../preflight/throwaway/throwaway.ts"
import { runsScript } from "../listening.ts"
import { changedFiles, hasSqliteFile } from "./changed-files.ts"
import type { Coexistence, Failure, RunReport, RunRequest, Site, Write } from "./run-report.ts"
import { isBroken } from "./run-report.ts"
import { SiteClient } from "./site.ts"
import { region, TrialInstances } from "./trial-instances.ts"

const releaseTimeoutMs = 5 * 60_000
const helpTimeoutMs = 8_000
/** Background work, such as opening a queue, often follows the first response. */
const settleMs = 1_500

const countTables = `SELECT count(*) FROM information_schema.tables
WHERE table_schema NOT IN ('information_schema', 'pg_catalog', 'mysql', 'performance_schema', 'sys');`

/** Runs the release command and an instance as a deployment would, and reports what they did. */
export async function observe(throwaway: Throwaway, request: RunRequest): Promise<RunReport> {
  try {
    const observed = await observeRun(new TrialInstances(throwaway.compute, request), request)
    const { sqlService } = request
    const rows =
      sqlService && observed.outcome.kind === "running"
        ? await throwaway.query(sqlService, countTables)
        : undefined
    return {
      ...observed,
      connections: throwaway.connections(),
      tableCount: rows ? Number(rows) : undefined,
      hasSqlite: await hasSqliteFile(dataFolderOf(request)),
    }
  } catch (error) {
    if (error instanceof ThrowawayUnavailable) throw error
    const outcome = { kind: "exited", because: `could not be started: ${errorText(error)}` } as const
    return { outcome, log: "", writes: [], connections: [] }
  }
}

const dataFolderOf = ({ dir, app }: RunRequest): string => join(dir, "data", app, region)

async function observeRun(
  instances: TrialInstances,
  request: RunRequest,
): Promise<Omit<RunReport, "connections">> {
  const run = request.purpose === "writes" ? await allWritable(request) : request.run
  const writes: Write[] = []
  if (request.release !== undefined) {
    const because = await instances.runTask("release", { ...run, start: request.release }, releaseTimeoutMs)
    writes.push(...(await instances.writes("release", "release-command")))
    if (because !== undefined)
      return { outcome: { kind: "release-failed", because }, log: await instances.log("release"), writes }
  }
  await instances.start("first", run)
  const failure = await instances.awaitStart("first", run)
  if (failure) {
    const log = await instances.log("first")
    writes.push(...(await instances.writes("first", "instance")))
    await instances.stop("first")
    return {
      outcome: failure,
      log,
      writes,
      help:
        request.purpose !== "writes" || !needsHelp(run.start, failure)
          ? undefined
          : await helpOf(instances, request.run),
    }
  }
  const { address = "" } = await instances.describe("first")
  const client = new SiteClient(address)
  const page = run.health.runs ? undefined : await client.loadFirstPage()
  // The search for a health check logs errors of its own.
  const log = withPageText(await instances.log("first"), page?.pages[0]?.errorText)
  const site = page && {
    ...page,
    ...(await healthOf(instances, client, run, request.paths)),
    listensEverywhere: await instances.listensEverywhere("first"),
  }
  await setTimeout(settleMs)
  const { state, exit } = await instances.describe("first")
  const logBefore = await instances.log("first")
  const otherPages = site && state !== "ended" ? await client.loadOtherPages(request.routes) : []
  const failed = otherPages.find(isBroken)
  const pagesLog =
    failed && withPageText((await instances.log("first")).replace(logBefore, ""), failed.errorText)
  writes.push(...(await instances.writes("first", "instance")))
  if (state === "ended")
    return {
      outcome: { kind: "exited", because: exit?.because ?? "it ended" },
      log: await instances.log("first"),
      writes,
    }
  const health =
    request.purpose === "rollout" &&
    site?.health &&
    (run.fromDockerfile ? run.health : { ...run.health, ...site.health })
  const coexistence = health ? await observeCoexistence(instances, request, { ...run, health }) : undefined
  return {
    outcome: { kind: "running", site: site && { ...site, otherPages } },
    log,
    pagesLog,
    writes,
    coexistence,
  }
}

const withPageText = (log: string, text: string | undefined): string =>
  text === undefined || diagnose(log)?.cause ? log : `${log}\nThe page reads: ${text}`

/** An image keeps its own health check. */
async function healthOf(
  instances: TrialInstances,
  client: SiteClient,
  run: RunPolicy,
  paths: readonly string[],
): Promise<Pick<Site, "health" | "imageProblem">> {
  if (!run.fromDockerfile) return { health: await client.findHealthCheck(paths) }
  const imageProblem = await instances.probe("first", run)
  return imageProblem === undefined
    ? { health: { path: "/", host: undefined } }
    : { health: undefined, imageProblem }
}

/** Top-level entries are named as well, so that none of their files is shared with another copy. */
async function allWritable({ dir, digest, run }: RunRequest): Promise<RunPolicy> {
  const manifest = await artifactFolder(join(dir, "artifacts")).manifest(digest)
  const folders = manifest.flatMap(({ path }) => /^([^/]+)\//.exec(path)?.[1] ?? [])
  const files = manifest
    .filter(({ kind, path }) => kind === "file" && !path.includes("/"))
    .map(({ path }) => path)
  return { ...run, writable: [".", ...new Set(folders), ...files] }
}

/** A command that is given its port needs other options only if it listens on the wrong interface. */
const needsHelp = (start: string, failure: Failure): boolean =>
  !start.includes("$PORT") ||
  (failure.kind === "not-listening" &&
    !!failure.sockets?.listeners.some(({ port }) => port === failure.sockets?.port))

async function helpOf(instances: TrialInstances, run: RunPolicy): Promise<string | undefined> {
  // A command of several programs may do anything before the last one prints its help.
  if (/&&|\|/.test(run.start)) return undefined
  const separator = runsScript.test(run.start) ? " --" : ""
  await instances.runTask("help", { ...run, start: `${run.start}${separator} --help` }, helpTimeoutMs)
  return instances.log("help")
}

/** A rollout starts an instance beside the previous one, and later on the data that it left. */
async function observeCoexistence(
  instances: TrialInstances,
  request: RunRequest,
  run: RunPolicy,
): Promise<Coexistence> {
  const { release } = request
  const failureOf = async (id: string): Promise<string | undefined> => {
    await instances.start(id, run)
    if (await instances.awaitStart(id, run)) return instances.log(id)
    await setTimeout(settleMs)
    return (await instances.probe(id, run)) === undefined ? undefined : instances.log(id)
  }
  const { startedAt, differences } = await instances.describe("first")
  const dataFiles = (await changedFiles(dataFolderOf(request), startedAt)).filter(({ isFolder }) => !isFolder)
  const secondFailed = await failureOf("second")
  await instances.removeAll()
  const repeated =
    release === undefined
      ? undefined
      : await instances.runTask("repeat", { ...run, start: release }, releaseTimeoutMs)
  return {
    secondFailed,
    repeatFailed: repeated === undefined ? undefined : await instances.log("repeat"),
    restartFailed: dataFiles.length > 0 ? await failureOf("third") : undefined,
    dataFiles: dataFiles.map(({ path }) => path.replace(/^[^/]+/, (name) => name.replaceAll("__", "/"))),
    sharedFiles: differences.flatMap(({ path, what }) => (what === "written" ? [path] : [])),
  }
}
