import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { artifactFolder } from "../../../agent/artifacts/artifacts.ts"
import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { healthyWhileRunning } from "../../../core/instances/instance-spec.ts"
import type { RunPolicy } from "../../../core/model/policy.ts"
import { errorText } from "../../../lib/error-text.ts"
import type { InstanceSockets } from "../../../ports/compute.ts"
import { familyOf } from "../../../preflight/throwaway/declared-services.ts"
import { type Launch, Runner } from "../../../preflight/throwaway/runner/runner.ts"
import type { Throwaway } from "../../../preflight/throwaway/throwaway.ts"
import { ThrowawayUnavailable } from "../../../preflight/throwaway/unavailable.ts"
import { changedFiles, sqliteFilesIn } from "./changed-files.ts"
import { countTables } from "./count-tables.ts"
import { loadFrontPage } from "./front-page.ts"
import type { Coexistence, Failure, RunReport, RunRequest, Site, Write } from "./run-report.ts"
import { isBroken } from "./run-report.ts"
import { SiteClient } from "./site.ts"

const region = "trial"
const releaseTimeoutMs = 5 * 60_000
/** Background work, such as opening a queue, often follows the first response. */
const settleMs = 1_500

/** Runs the release command and an instance as a deployment would, and reports what they did. */
export async function observe(throwaway: Throwaway, request: RunRequest): Promise<RunReport> {
  try {
    const tables = (): Promise<number | undefined> =>
      countTables(throwaway, request.sqlService, dataFolderOf(request))
    const observed = await observeRun(new Runner(throwaway.compute, request), request, tables)
    const declared = throwaway.called().flatMap((one) => familyOf(one) ?? [])
    return {
      ...observed,
      connections: [
        ...declared.map((service) => ({ service, isAtStandIn: true, isDeclared: true }) as const),
        ...throwaway.connections(),
      ],
      hasSqlite: (await sqliteFilesIn(dataFolderOf(request))).length > 0,
    }
  } catch (error) {
    if (error instanceof ThrowawayUnavailable) throw error
    const outcome = { kind: "exited", because: `could not be started: ${errorText(error)}` } as const
    return { outcome, log: "", writes: [], connections: [] }
  }
}

const dataFolderOf = ({ dir, app }: RunRequest): string => join(dir, "data", app, region)

async function observeRun(
  runner: Runner,
  request: RunRequest,
  tables: () => Promise<number | undefined>,
): Promise<Omit<RunReport, "connections">> {
  const run = request.purpose === "writes" ? await allWritable(request) : request.run
  const writes: Write[] = []
  if (request.release !== undefined) {
    const because = await runner.task(launchOf(request, "release", { ...run, start: request.release }), {
      timeout: releaseTimeoutMs,
    })
    writes.push(...(await writesOf(runner, request, "release", "release-command")))
    if (because !== undefined)
      return { outcome: { kind: "release-failed", because }, log: await runner.log("release"), writes }
  }
  const tableCountBeforeStart = request.release === undefined ? undefined : await tables()
  const failure = await startFailure(runner, launchOf(request, "first", run))
  if (failure) {
    const log = await runner.log("first")
    writes.push(...(await writesOf(runner, request, "first", "instance")))
    return { outcome: failure, log, writes }
  }
  const { address = "" } = await runner.describe("first")
  const client = new SiteClient(address)
  const page = run.health.runs ? undefined : await client.loadFirstPage()
  // The later requests log errors of their own.
  const logOfPage = await runner.log("first")
  const log = withPageText(logOfPage, page?.firstPage.errorText)
  // Without a domain, only a health check reaches an application that insists on HTTPS.
  const url = page?.redirectsToHttps ? request.url.replace(/^http:(.*):\d+$/, "https:$1") : request.url
  const front = page && (await loadFrontPage(address, url, request.login))
  const frontLog = (await runner.log("first")).replace(logOfPage, "")
  const site = page &&
    front && {
      ...page,
      front,
      ...(await client.provoke()),
      ...(await healthOf(runner, client, run, request.paths)),
      // A container has to, and its port is published only on loopback.
      listensEverywhere: !run.fromDockerfile && listensEverywhere(await runner.sockets("first")),
    }
  await setTimeout(settleMs)
  const { state, exit } = await runner.describe("first")
  const logBefore = await runner.log("first")
  const otherPages = site && state !== "ended" ? await client.loadOtherPages(request.routes) : []
  const failed = otherPages.find(isBroken)
  const pagesLog =
    failed && withPageText((await runner.log("first")).replace(logBefore, ""), failed.errorText)
  writes.push(...(await writesOf(runner, request, "first", "instance")))
  if (state === "ended")
    return {
      outcome: { kind: "exited", because: exit?.because ?? "it ended" },
      log: await runner.log("first"),
      writes,
    }
  const health =
    request.purpose === "rollout" &&
    site?.health &&
    (run.fromDockerfile ? !site.imageProblem && run.health : { ...run.health, ...site.health })
  const coexistence = health ? await observeCoexistence(runner, request, { ...run, health }) : undefined
  return {
    outcome: { kind: "running", site: site && { ...site, otherPages } },
    log,
    pagesLog,
    frontLog,
    writes,
    coexistence,
    tableCountBeforeStart,
    tableCount: await tables(),
  }
}

const launchOf = ({ digest, variables }: RunRequest, id: string, run: RunPolicy): Launch => ({
  id,
  region,
  digest,
  run,
  secretEnv: variables,
})

/** An instance that responds with errors has started. Its pages show what is wrong. */
async function startFailure(runner: Runner, launch: Launch): Promise<Failure | undefined> {
  const readiness = await runner.start(launch, { failsFast: true })
  if (readiness.kind === "exited")
    return { ...readiness, code: (await runner.describe(launch.id)).exit?.code }
  return readiness.kind === "not-listening" ? readiness : undefined
}

async function writesOf(
  runner: Runner,
  { dir, run }: RunRequest,
  id: string,
  by: Write["by"],
): Promise<readonly Write[]> {
  if (run.fromDockerfile) {
    const { isRewritten, data = [] } = (await runner.layer(id)) ?? {}
    const changes = [...data, ...(isRewritten ? [{ path: "/", isFile: false, isDatabase: false }] : [])]
    return changes.map(({ isFile, ...change }) => ({ ...change, isFolder: !isFile, place: "layer", by }))
  }
  const { startedAt } = await runner.describe(id)
  const below = async (place: Write["place"], folder: string): Promise<readonly Write[]> =>
    (await changedFiles(join(dir, "run", id, folder), startedAt)).map((file) => ({ ...file, place, by }))
  return [...(await below("release", "app")), ...(await below("home", "tmp"))]
}

const listensEverywhere = (sockets: InstanceSockets | undefined): boolean =>
  sockets?.listeners.some(({ isLoopback, port }) => port === sockets.port && !isLoopback) ?? false

const withPageText = (log: string, text: string | undefined): string =>
  text === undefined || diagnose(log)?.cause ? log : `${log}\nThe page reads: ${text}`

/** An image keeps its own health check. `docker run` ignores one that fails, so a page may replace that. */
async function healthOf(
  runner: Runner,
  client: SiteClient,
  run: RunPolicy,
  paths: readonly string[],
): Promise<Pick<Site, "health" | "imageProblem">> {
  if (!run.fromDockerfile) return { health: await client.findHealthCheck(paths) }
  const imageProblem = await runner.probe("first", run)
  if (imageProblem === undefined) return { health: { path: "/", host: undefined } }
  return { health: await client.findHealthCheck(paths), imageProblem }
}

/** Top-level entries are named as well, so that none of their files is shared with another copy. */
async function allWritable({ dir, digest, run }: RunRequest): Promise<RunPolicy> {
  if (run.fromDockerfile) return { ...run, privateLayer: true }
  const manifest = await artifactFolder(join(dir, "artifacts")).manifest(digest)
  const folders = manifest.flatMap(({ path }) => /^([^/]+)\//.exec(path)?.[1] ?? [])
  const files = manifest
    .filter(({ kind, path }) => kind === "file" && !path.includes("/"))
    .map(({ path }) => path)
  return { ...run, writable: [".", ...new Set(folders), ...files] }
}

/** A rollout starts an instance beside the previous one, and later on the data that it left. */
async function observeCoexistence(runner: Runner, request: RunRequest, run: RunPolicy): Promise<Coexistence> {
  const { release } = request
  const failureOf = async (id: string): Promise<string | undefined> => {
    if (await startFailure(runner, launchOf(request, id, run))) return runner.log(id)
    await setTimeout(settleMs)
    return (await runner.probe(id, run)) === undefined ? undefined : runner.log(id)
  }
  const { startedAt, differences } = await runner.describe("first")
  const dataFiles = (await changedFiles(dataFolderOf(request), startedAt)).filter(({ isFolder }) => !isFolder)
  const secondFailed = await failureOf("second")
  const workerFailed = await workerFailure(runner, request, run)
  await runner.removeAll()
  const repeated =
    release === undefined
      ? undefined
      : await runner.task(launchOf(request, "repeat", { ...run, start: release }), {
          timeout: releaseTimeoutMs,
        })
  return {
    secondFailed,
    workerFailed,
    repeatFailed: repeated === undefined ? undefined : await runner.log("repeat"),
    restartFailed: dataFiles.length > 0 ? await failureOf("third") : undefined,
    dataFiles: dataFiles.map(({ path }) => path.replace(/^[^/]+/, (name) => name.replaceAll("__", "/"))),
    sharedFiles: differences.flatMap(({ path, what }) => (what === "written" ? [path] : [])),
  }
}

async function workerFailure(
  runner: Runner,
  request: RunRequest,
  run: RunPolicy,
): Promise<Coexistence["workerFailed"]> {
  const failures = await Promise.all(
    request.processes.map(async ({ name, start }, at) => {
      const id = `worker-${at}`
      const readiness = await runner.start(
        launchOf(request, id, { ...run, start, health: healthyWhileRunning }),
      )
      return readiness.kind === "exited"
        ? { name, because: readiness.because, log: await runner.log(id) }
        : undefined
    }),
  )
  return failures.find(Boolean)
}
