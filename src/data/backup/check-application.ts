// Starts the release that served production on the restored data, where it can reach neither the network nor live data.

import { existsSync, lstatSync, readdirSync, readFileSync } from "node:fs"
import { chmod, mkdir, rename, rm, writeFile } from "node:fs/promises"
import { dirname, join, resolve } from "node:path"
import { AgentState } from "../../agent/agent-state.ts"
import { connectAgent } from "../../agent/client.ts"
import { configVariables } from "../../agent/instances/config-variables.ts"
import { socketPath } from "../../agent/server.ts"
import { instanceSpec } from "../../core/instances/instance-spec.ts"
import { backupServer } from "../../core/model/backups.ts"
import type { AppName } from "../../core/model/ids.ts"
import { memoryNeeded, serviceMemory } from "../../core/model/job-memory.ts"
import type { Policy } from "../../core/model/policy.ts"
import {
  type ApplicationVerdict,
  judgeRestoredRun,
  type RestoredRun,
} from "../../core/model/restored-application.ts"
import type { Application, Region } from "../../core/state/application.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import { productionRegions, servedIn, stableIn } from "../../core/state/places.ts"
import { foldersIn } from "../../installation/folders.ts"
import { dataDir } from "../../lib/data-folder.ts"
import { withinFreeSpace } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { freeBytes, lackOfMemory, megabyte, outOfMemoryKills } from "../../lib/free-memory.ts"
import { openValue } from "../../lib/open-value.ts"
import type { AgentInstance } from "../../ports/agent.ts"
import type { DeclaredService } from "../../preflight/throwaway/declared-services.ts"
import { throwawayFolder } from "../../preflight/throwaway/folder.ts"
import { lendArtifact } from "../../preflight/throwaway/lend-artifact.ts"
import type { Readiness } from "../../preflight/throwaway/runner/readiness.ts"
import { Runner } from "../../preflight/throwaway/runner/runner.ts"
import { ServerFailure } from "../../preflight/throwaway/service-script.ts"
import { openThrowaway } from "../../preflight/throwaway/throwaway.ts"
import { ThrowawayUnavailable } from "../../preflight/throwaway/unavailable.ts"
import { aesSealer } from "../../providers/sealer/index.ts"
import { addressesIn } from "../addresses.ts"
import { engines } from "../engines/index.ts"
import { dataHomeOf, variablesOf } from "../find-databases.ts"
import { filesIn } from "../services/compose/mounted-files.ts"
import { homeOf, readRecord, readStorage, storageIn } from "../services/records.ts"
import { loadPages } from "./load-pages.ts"
import { type Rebuilt, removeRebuilt } from "./rebuild.ts"
import type { BackupServer } from "./server.ts"
import { backupFolder } from "./settings.ts"

/** One region of one application. `restored`: the agent's folder that was rebuilt. `live`: an instance in production. */
type Trial = {
  readonly app: AppName
  readonly instance: InstanceSpec
  readonly policy: Pick<Policy, "run" | "rehearsal">
  readonly host: string
  readonly restored: string
  readonly live: AgentInstance | undefined
}

/** For an application whose instances cannot be measured. */
const usualInstance = 150 * megabyte
/** Below this, the test ends before the kernel would have to kill something. */
const reservedMemory = 64 * megabyte

const unchecked = (because: string): ApplicationVerdict => ({ kind: "unchecked", because })

/** It uses up the application's restored data. `parent`: the folder for throwaway folders. */
export async function checkApplication(
  name: AppName,
  { apps, root, manifest }: Rebuilt,
  server: BackupServer,
  parent: string,
): Promise<ApplicationVerdict> {
  if (server.settings.verifyScope === "data") return unchecked("--verify-scope is data")
  if (manifest.joinedAs) return unchecked("the backup of a joined server does not have its configuration")
  const app = apps.find((one) => one.app === name)
  const regions = app
    ? productionRegions(app).filter(({ policy }) => policy.servers.includes(backupServer))
    : []
  const verdicts: ApplicationVerdict[] = []
  for (const region of regions) {
    const trial = app && (await trialOf(app, region, root, server))
    if (!trial) continue
    server.report({ app: name, step: `starting ${region.name} on the restored data` })
    const obstacle = obstacleTo(trial)
    verdicts.push(obstacle === undefined ? await tryRegion(trial, server, parent) : unchecked(obstacle))
  }
  if (verdicts.length === 0) return unchecked("no release of it served production on this server")
  const pages = verdicts.reduce((sum, one) => sum + (one.kind === "loaded" ? one.pages : 0), 0)
  return (
    verdicts.find(({ kind }) => kind === "failed") ??
    verdicts.find(({ kind }) => kind === "unchecked") ?? { kind: "loaded", pages }
  )
}

async function trialOf(
  app: Application,
  region: Region,
  root: string,
  server: BackupServer,
): Promise<Trial | undefined> {
  const [rollout, release] = [stableIn(app, region), servedIn(app, region)]
  if (!rollout || !release) return undefined
  const { policy } = rollout
  const spec = instanceSpec(release, region.name, { id: "restored", server: backupServer }, policy.run)
  const sealer = aesSealer({
    whose: "the backup",
    key: () => readFileSync(foldersIn(root).secretsKey, "utf8").trim(),
  })
  const values = Object.entries(spec.configuration?.values ?? {}).map(([key, value]) => [
    key,
    { plain: openValue(sealer, app.app, key, value) },
  ])
  const configuration = spec.configuration && { ...spec.configuration, values: Object.fromEntries(values) }
  return {
    ...{ app: app.app, instance: { ...spec, configuration }, policy, restored: join(root, "agent") },
    host: region.policy.hosts?.find((host) => !host.includes("*")) ?? policy.run.health.host ?? "127.0.0.1",
    live: await liveInstance(app.app, spec, server),
  }
}

/** One of the same region, with the same release or else the newest. Undefined while the agent is down. */
async function liveInstance(
  app: AppName,
  spec: InstanceSpec,
  { agentDir }: BackupServer,
): Promise<AgentInstance | undefined> {
  const agent = connectAgent({ server: backupServer, socketPath: socketPath(agentDir) })
  const observed = await agent.observe([app], AbortSignal.timeout(30_000)).catch(() => undefined)
  const state = await AgentState.open(agentDir)
  const serving = (observed?.instances ?? []).filter(({ id, state: health }) => {
    const known = state.spec(id)?.spec
    return health === "ready" && known?.region === spec.region && !known.run.health.runs
  })
  return (
    serving.find(({ id }) => state.spec(id)?.spec.release === spec.release) ??
    serving.toSorted((a, b) => b.startedAt - a.startedAt)[0]
  )
}

function obstacleTo({ app, instance, restored, live }: Trial): string | undefined {
  const { run, region } = instance
  if (run.health.runs) return "it serves no HTTP requests, and a test never runs workers"
  if (run.protocol)
    return `it serves ${run.protocol === "grpc" ? "gRPC" : "only HTTP/2"}, and the test loads pages with HTTP/1.1`
  const { postgresql, otherServices } = addressesIn(variablesOf(instance))
  // An application may work without its cache.
  const [external] = [
    ...postgresql.map(() => "postgresql" as const),
    ...otherServices.filter((name) => name !== "redis"),
  ]
  if (external) return `it uses an external ${engines[external].title} database, which is not in the backup`
  const absent = run.services?.find(
    ({ name }) => !existsSync(storageIn(homeOf(restored, app, { region, name }))),
  )
  if (absent) return `its service ${absent.name} has no data on this server`
  const home = join(restored, dataHomeOf(app, instance))
  if (existsSync(home) && readdirSync(home).some((name) => lstatSync(join(home, name)).isSymbolicLink()))
    return "it shares a data folder with another region or application"
  const needed =
    memoryNeeded("trial", live?.memory ?? usualInstance) + serviceMemory * (run.services?.length ?? 0)
  return lackOfMemory(needed + reservedMemory)
}

async function tryRegion(trial: Trial, server: BackupServer, parent: string): Promise<ApplicationVerdict> {
  await using folder = throwawayFolder(parent)
  await using _ = { [Symbol.asyncDispose]: () => removeRebuilt(server, join(folder.dir, "services")) }
  const [shortage, kills] = [new AbortController(), outOfMemoryKills()]
  const timer = setInterval(() => freeBytes() < reservedMemory && shortage.abort(), 100)
  const lackedMemory = (): boolean => shortage.signal.aborted || outOfMemoryKills() > kills
  const log = join(backupFolder(server.agentDir), `test-restore-${trial.app}.${trial.instance.region}.log`)
  await rm(log, { force: true })
  try {
    const { output, ...run } = await withinFreeSpace(
      parent,
      AbortSignal.any([server.signal, shortage.signal]),
      (signal) => runRestored(trial, folder.dir, { ...server, signal }),
    )
    const verdict = judgeRestoredRun({ ...run, lackedMemory: lackedMemory() })
    // It may contain rows and secrets, so only its path appears in the status.
    if (verdict.kind !== "loaded") await writeFile(log, output, { mode: 0o600 })
    if (verdict.kind !== "failed") return verdict
    const advice = `its output is in ${log}. Check that run.data or a service keeps all of its data, and take a new backup. If it cannot run in isolation, use immunity backup set with --verify-scope data`
    return { kind: "failed", problem: `${verdict.problem}; ${advice}` }
  } catch (error) {
    server.signal.throwIfAborted()
    if (lackedMemory()) return unchecked("the server ran out of memory while it ran")
    if (!(error instanceof ServerFailure))
      return unchecked(
        `${error instanceof ThrowawayUnavailable ? "" : "its environment failed: "}${errorText(error)}`,
      )
    await writeFile(log, errorText(error), { mode: 0o600 })
    return {
      kind: "failed",
      problem: `a service does not start on its restored data; the cause is in ${log}`,
    }
  } finally {
    clearInterval(timer)
  }
}

async function runRestored(
  trial: Trial,
  dir: string,
  { agentDir, engine, settings, signal }: BackupServer,
): Promise<Omit<RestoredRun, "lackedMemory"> & { readonly output: string }> {
  const { app, instance, restored, host, live } = trial
  const artifact = await lendArtifact(instance.digest, restored, dir, agentDir)
  const hidden = [dataDir(), agentDir, resolve(agentDir, settings.root)]
  const declared = await moveServices(trial, dir)
  const options = {
    dir,
    declared,
    services: [],
    engine: await engine(),
    hidden,
    signal,
    priority: "low",
    ...artifact,
  } as const
  await using throwaway = await openThrowaway(options).catch(async (error: unknown) => {
    if (!(error instanceof ServerFailure)) throw error
    // An image may need the network or another service, whatever its data.
    const empty = declared.map(({ stored: _, ...service }) => service)
    await using _ = await openThrowaway({ ...options, declared: empty }).catch(() => {
      throw new ThrowawayUnavailable("one of its services does not start in isolation, even without data")
    })
    throw error
  })
  const home = dataHomeOf(app, instance)
  if (existsSync(join(restored, home))) await move(join(restored, home), join(dir, home))

  const addresses = Object.entries(throwaway.variablesOf(instance.run.services)).map(([key, plain]) => [
    key,
    { plain },
  ])
  const values = { ...instance.configuration?.values, ...Object.fromEntries(addresses) }
  const configuration =
    Object.keys(values).length > 0 ? { version: instance.configuration?.version ?? 0, values } : undefined
  const run = { ...instance.run, env: { ...instance.run.env, IMMUNITY_CACHE_NAMESPACE: instance.release } }
  const secretEnv = run.config === "env" ? configVariables(configuration) : undefined
  const runner = new Runner(throwaway.compute, { dir, app, signal })
  const missedBefore = await throwaway.missedConnections()
  const headers: Readonly<Record<string, string>> =
    run.health.host === undefined ? {} : { host: run.health.host }
  const startFailure = failureOf(
    await runner.start({ ...instance, run, configuration, secretEnv }, { headers }),
  )
  const { address = "" } = await runner.describe(instance.id)
  const pages =
    startFailure === undefined
      ? await loadPages({ address, live: live?.address, host }, trial.policy, signal)
      : []
  const hasMissedConnections = (await throwaway.missedConnections()) > missedBefore
  return { startFailure, pages, hasMissedConnections, output: await runner.log(instance.id) }
}

/** The environment sees only its own folder, and so nothing of other applications. */
async function moveServices(
  { app, instance: { run, region }, restored }: Trial,
  dir: string,
): Promise<readonly DeclaredService[]> {
  const declared: DeclaredService[] = []
  for (const service of run.services ?? []) {
    const home = homeOf(restored, app, { region, name: service.name })
    const [record, storage] = [await readRecord(home), await readStorage(storageIn(home))]
    if (!record || !storage) throw new Error(`the service ${service.name} was restored without its records`)
    const { definition, software, container } = storage
    const data = join(dir, "services", service.name, "data")
    await move(join(storageIn(home), "data"), data)
    // Any user may write to the folders of a container, so the folder above keeps them out.
    await chmod(dirname(data), software.kind === "image" ? 0o700 : 0o711)
    const port = software.kind === "image" ? definition.port : record.port
    const applied = container && { container, files: filesIn(data, container) }
    declared.push({
      ...service,
      definition,
      software,
      applied,
      stored: { data, password: record.password, port },
    })
  }
  return declared
}

async function move(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true })
  await rename(from, to)
}

function failureOf(readiness: Readiness): string | undefined {
  if (readiness.kind === "exited") return `ended before it was ready (${readiness.because})`
  if (readiness.kind === "failing") return `responded to its health check with status ${readiness.status}`
  return readiness.kind === "not-listening" ? "did not open its port" : undefined
}
