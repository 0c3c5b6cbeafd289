import { connectAgent, connectRemoteAgent } from "../../agent/client.ts"
import { socketPath } from "../../agent/server.ts"
import { chart } from "../../installation/chart/names.ts"
import { readPodCredentials } from "../../installation/chart/pod-credentials.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { Agent } from "../../ports/agent.ts"
import { openServers } from "../servers.ts"
import type { Basics } from "./basics.ts"
import type { Storage } from "./storage.ts"

export type Agents = {
  /** The agent of this machine, or of the Helm chart. */
  readonly local: Agent
  /** By server; changes as servers join and leave. */
  readonly all: ReadonlyMap<string, Agent>
  readonly fleet: Awaited<ReturnType<typeof openServers>>["fleet"]
}

/** The chart's agent has the primary router, like one on this machine. */
export function connectAgentPod(tlsFolder: string): Agent {
  const credentials = readPodCredentials(tlsFolder, "control-plane")
  const address = `${chart.agentService}:${chart.agentPort}`
  const agent = connectRemoteAgent({ server: "local", address, credentials: () => credentials })
  return { ...agent, instancesOnly: false }
}

/** Connects to the local agent, and lets other servers join. */
export async function openAgents(
  basics: Basics,
  { sharing }: Storage,
  agentPod: Agent | undefined,
): Promise<Agents> {
  const { options, folders, clock, log } = basics
  const local = agentPod ?? connectAgent({ server: "local", socketPath: socketPath(folders.agent) })
  const agents = new Map<string, Agent>([["local", basics.failpoints?.around(local) ?? local]])
  const servers = await openServers({
    folder: folders.servers,
    listen: options.agents,
    url: options.agentsUrl,
    synchronize: sharing?.synchronize,
    clock,
    log,
    agents,
  }).catch((error: NodeJS.ErrnoException) => {
    const taken = error.code === "EADDRINUSE" || error.code === "EADDRNOTAVAIL"
    throw taken
      ? new Stop(
          exit.broken,
          `--agents ${options.agents}: ${error.message}; choose an unused listen address on this machine`,
        )
      : error
  })
  basics.teardown.defer(() => servers.close())
  return { local, all: agents, fleet: servers.fleet }
}
