import { foldersIn } from "../installation/folders.ts"
import { recordLocations, refusePendingRestore } from "../installation/locations.ts"
import { connectAgentPod, openAgents } from "./control-plane/agents.ts"
import { listenApi, openAccess } from "./control-plane/api.ts"
import { collectorOf, followEngine, runUntilStopped, superviseAgent } from "./control-plane/background.ts"
import { basicsOf } from "./control-plane/basics.ts"
import { DomainPublisher } from "./control-plane/dashboard-domain.ts"
import { wireEngine } from "./control-plane/engine.ts"
import { checkOptions, type ServeOptions } from "./control-plane/options.ts"
import { openStorage } from "./control-plane/storage.ts"
import { collectGarbageLess } from "./gc-flags.ts"

export type { ServeOptions }

export type Served = { readonly url: string; readonly token: string; readonly stop: () => Promise<void> }

/** Starts the control plane; the agent and its router are separate processes and outlive it. */
export async function serve(options: ServeOptions): Promise<Served> {
  const teardown = new AsyncDisposableStack()
  const stopping = new AbortController()
  const stop = (): Promise<void> => {
    stopping.abort()
    return teardown.disposeAsync()
  }
  try {
    return { ...(await start(options, teardown, stopping.signal)), stop }
  } catch (error) {
    await stop()
    throw error
  }
}

async function start(
  options: ServeOptions,
  teardown: AsyncDisposableStack,
  stopping: AbortSignal,
): Promise<Omit<Served, "stop">> {
  checkOptions(options)
  const agentPod = options.inCluster === undefined ? undefined : connectAgentPod(options.inCluster)
  const folders = foldersIn(options.dir, options)
  refusePendingRestore(folders.root)
  const collector = collectorOf(process.env)
  const access = openAccess(options, folders)
  const basics = basicsOf(options, folders, teardown, stopping)
  const storage = await openStorage(basics)
  await recordLocations(folders, options.db !== undefined)
  const agents = await openAgents(basics, storage, agentPod)
  const publicUrl = (): string => options.publicUrl ?? url
  const domain = new DomainPublisher(basics, access.token)
  const linkBase = (): string => {
    const status = domain.status()
    return options.publicUrl ?? (status?.state === "served" ? status.url : url)
  }
  const running = wireEngine(basics, storage, agents, linkBase)
  const started = Promise.withResolvers<void>()
  const url: string = await listenApi(basics, {
    access,
    storage,
    agents,
    running,
    publicUrl,
    domain,
    ready: started.promise,
  })
  // Starts last: a control plane that is rejected must leave no process behind.
  superviseAgent(basics, agents)
  runUntilStopped(basics, "dashboard domain", () => domain.run(url.slice("http://".length), agents.local))
  // Also after a failed start, because the API closes only when its waiting requests have ended.
  await running.engine.start().finally(started.resolve)
  followEngine(basics, storage, running, collector)
  teardown.defer(() => running.engine.stop())
  collectGarbageLess()
  return { url, token: access.token }
}
