// Runs a product of Compose files once, as a deployment would, and reports what happened.
import { join } from "node:path"
import type { Recording } from "../../../core/exploration/run.ts"
import { runPolicyOf } from "../../../core/instances/instance-spec.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { Policy, RunPolicy } from "../../../core/model/policy.ts"
import type { LayerData } from "../../../core/model/unkept-files.ts"
import { type EngineName, engines } from "../../../data/engines/index.ts"
import { familyOf } from "../../../preflight/throwaway/declared-services.ts"
import { type Launch, Runner } from "../../../preflight/throwaway/runner/runner.ts"
import { ServerFailure } from "../../../preflight/throwaway/service-script.ts"
import { openThrowaway, type Throwaway } from "../../../preflight/throwaway/throwaway.ts"
import { changedFiles, sqliteFilesIn } from "../trial/changed-files.ts"
import { countTables } from "../trial/count-tables.ts"
import { type FrontPage, frontPageProblem, type Login, loadFrontPage } from "../trial/front-page.ts"
import { useInBrowser } from "../trial/use-in-browser.ts"

export type ProductRequest = {
  /** From `throwawayFolder`, with the release. */
  readonly dir: string
  readonly engine: string
  readonly digest: Digest
  readonly policy: Policy
  readonly env: Readonly<Record<string, string>>
  /** The disposable servers that stand in for external ones. */
  readonly servers: readonly EngineName[]
  /** Production's origin. */
  readonly url: string
  readonly login: Login | undefined
  readonly hasNetwork: boolean
  readonly explores: boolean
  readonly report: (progress: string) => void
}

export const stages = ["build", "services", "release", "start", "page", "repeat", "restart"] as const

export type Failure = {
  readonly stage: (typeof stages)[number]
  /** A clause. */
  readonly because: string
  /** The output since that stage began. */
  readonly log: string
  readonly container?: string | undefined
  /** `finished`: it exited with code 0. `silent`: it kept running, and never listened. */
  readonly end?: "finished" | "silent" | undefined
}

/** A run ends at its first failure, so it may lack any other field. */
export type ProductRun = {
  failure?: Failure
  front?: FrontPage
  /** A text says why no browser has used it. */
  recording?: Recording | string
  /** The output while the browser used it. */
  browserLog?: string
  workers?: readonly (Omit<Failure, "stage"> & { readonly container: string })[]
  /** Files that look like users', and that no volume keeps. */
  unkept?: readonly LayerData[]
  /** The files that it has written to its data folders. */
  dataFiles?: readonly string[]
  /** The tables of its SQL server or SQLite files, after the release command and after it has served. */
  tables?: {
    readonly before: number | undefined
    readonly after: number | undefined
    readonly isUsed: boolean
  }
  hasSqlite?: boolean
  /** A second group started only after the first had stopped. */
  needsToRunAlone?: boolean
  callsNetwork?: boolean
  memory?: { readonly group: number; readonly workers: number }
}

const region = "trial"
const releaseTimeout = 5 * 60_000

export async function runProduct(request: ProductRequest): Promise<ProductRun> {
  const { dir, engine, digest, policy, servers, hasNetwork, report } = request
  const { hostname } = new URL(request.url)
  const env = { IMMUNITY_HOST: hostname, ...policy.run.env, ...request.env }
  const declared = (policy.run.services ?? []).map((one) => ({
    ...one,
    release: { digest, artifactsIn: dir, env },
  }))
  if (declared.length > 0)
    report(`Starting ${declared.map(({ container, name }) => container?.name ?? name).join(" and ")}`)
  try {
    const services = servers.map((name) => ({ name }))
    await using throwaway = await openThrowaway({
      dir,
      engine,
      isImage: true,
      declared,
      services,
      hasNetwork,
    })
    const run = { ...policy.run, env: { ...env, ...throwaway.variablesOf(policy.run.services) } }
    return await new ProductTrial(throwaway, request, run).observe()
  } catch (error) {
    if (error instanceof ServerFailure)
      return { failure: { stage: "services", because: error.message, log: "" } }
    throw error
  }
}

class ProductTrial {
  readonly #throwaway: Throwaway
  readonly #request: ProductRequest
  readonly #run: RunPolicy
  readonly #runner: Runner
  readonly #seen: ProductRun = {}

  constructor(throwaway: Throwaway, request: ProductRequest, run: RunPolicy) {
    this.#throwaway = throwaway
    this.#request = request
    this.#run = run
    this.#runner = new Runner(throwaway.compute, { dir: request.dir, app: request.policy.app })
  }

  async observe(): Promise<ProductRun> {
    const failure =
      (await this.#release("release")) ?? (await this.#firstRelease()) ?? (await this.#secondRelease())
    return { ...this.#seen, ...(failure && { failure }) }
  }

  async #firstRelease(): Promise<Failure | undefined> {
    const [{ compute, missedConnections, called }, { policy, report }] = [this.#throwaway, this.#request]
    const data = join(this.#request.dir, "data", policy.app, region)
    const sql = (policy.run.services ?? []).map(familyOf).find((name) => name && engines[name].sql)
    const before = await countTables(this.#throwaway, sql, data)
    report("Starting the containers")
    const startedAt = Date.now()
    const notStarted = await this.#start("first", "start")
    compute.startedUp?.("first")
    const [failure, workers] = notStarted
      ? [notStarted]
      : await Promise.all([this.#visit(), this.#startWorkers()])
    const instances = await compute.list(AbortSignal.timeout(60_000))
    const memoryOf = (prefix: string): number =>
      instances.reduce((sum, { id, memory = 0 }) => sum + (id.startsWith(prefix) ? memory : 0), 0)
    const isUsed = called().some((one) => familyOf(one) === sql)
    Object.assign(this.#seen, {
      workers,
      memory: { group: memoryOf("first"), workers: memoryOf("worker") },
      callsNetwork: (await missedConnections()) > 0,
      unkept: (await this.#runner.layer("first"))?.data,
      tables: { before, after: await countTables(this.#throwaway, sql, data), isUsed },
      hasSqlite: (await sqliteFilesIn(data)).length > 0,
      dataFiles: (await changedFiles(data, startedAt)).flatMap(({ path, isFolder }) =>
        isFolder ? [] : path,
      ),
    })
    return failure
  }

  /** Every release repeats the release command, and starts on the data that the previous one has left. */
  async #secondRelease(): Promise<Failure | undefined> {
    this.#request.report("Starting it again, as the next release would")
    const repeated = await this.#release("repeat")
    if (repeated) return repeated
    const overlaps = this.#request.policy.regions.some(({ strategy }) => strategy !== "recreate")
    if (overlaps && !(await this.#start("second", "restart"))) return undefined
    await this.#runner.removeAll()
    const failure = await this.#start("third", "restart")
    this.#seen.needsToRunAlone = overlaps && !failure
    return failure
  }

  #launch(id: string, run: RunPolicy): Launch {
    return { id, region, digest: this.#request.digest, run }
  }

  /** The start of the first group stands for `atStart`. */
  async #release(stage: "release" | "repeat"): Promise<Failure | undefined> {
    const { compose } = this.#run
    const start = this.#request.policy.releaseCommand?.command
    const isOwnService = compose?.containers.some(
      ({ name, role }) => name === compose.main && role === "task",
    )
    if (start === undefined || (start === "" && !isOwnService)) return undefined
    if (stage === "release") this.#request.report(`Running ${start || compose?.main}`)
    const because = await this.#runner.task(this.#launch(stage, { ...this.#run, start }), {
      timeout: releaseTimeout,
    })
    return because === undefined ? undefined : { stage, because, log: await this.#runner.log(stage) }
  }

  async #start(id: string, stage: Failure["stage"]): Promise<Failure | undefined> {
    const { host, protocol } = new URL(this.#request.url)
    const headers = { host, "x-forwarded-proto": protocol.slice(0, -1) }
    const { kind } = await this.#runner.start(this.#launch(id, this.#run), { headers, failsFast: true })
    // The request for the front page shows more about an instance that responds with errors.
    if (kind === "ready" || (kind === "failing" && stage === "start")) return undefined
    const { exit, waitingFor } = await this.#runner.describe(id)
    return {
      stage,
      because:
        exit?.because ??
        waitingFor ??
        (kind === "failing" ? "it responds with server errors" : "it does not respond"),
      container: this.#throwaway.compute.containerAtFault?.(id),
      end: exit?.code === 0 ? "finished" : kind === "not-listening" ? "silent" : undefined,
      log: await this.#runner.log(id),
    }
  }

  async #visit(): Promise<Failure | undefined> {
    const { url, login, dir, explores, policy, report } = this.#request
    if (!this.#run.compose?.routes.length) return undefined
    const { address = "" } = await this.#runner.describe("first")
    const logSince = async (earlier: string): Promise<string> =>
      (await this.#runner.log("first")).replace(earlier, "")
    const atStart = await logSince("")
    const front = await loadFrontPage(address, url, login)
    this.#seen.front = front
    const because = frontPageProblem(front)
    if (because !== undefined) return { stage: "page", because, log: (await logSince(atStart)) || atStart }
    const beforeBrowser = await logSince("")
    const { paths = [], account } = policy.explore ?? {}
    this.#seen.recording = await useInBrowser({ address, url, login, paths, account }, front, {
      dir,
      explores,
      report,
    })
    this.#seen.browserLog = await logSince(beforeBrowser)
    const { exit } = await this.#runner.describe("first")
    return exit && { stage: "page", because: exit.because, log: this.#seen.browserLog }
  }

  async #startWorkers(): Promise<ProductRun["workers"]> {
    const failures = (this.#request.policy.processes ?? []).map(async (type, at) => {
      const id = `worker-${at}`
      const readiness = await this.#runner.start(
        this.#launch(id, runPolicyOf({ ...this.#request.policy, run: this.#run }, type.name)),
      )
      if (readiness.kind !== "exited") return []
      const end = (await this.#runner.describe(id)).exit?.code === 0 ? "finished" : undefined
      return [
        { container: type.name, because: readiness.because, log: await this.#runner.log(id), end } as const,
      ]
    })
    return (await Promise.all(failures)).flat()
  }
}
