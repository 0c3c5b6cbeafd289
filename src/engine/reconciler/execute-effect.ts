import { commitOf } from "../../core/model/configuration.ts"
import type { CommitId, Digest } from "../../core/model/ids.ts"
import { unreachable } from "../../core/model/unreachable.ts"
import type { Application } from "../../core/state/application.ts"
import type { Effect, GroupSpec, InstanceSpec, JobSpec } from "../../core/state/effects.ts"
import { baselineRouteOf } from "../../core/state/input.ts"
import type { Agent, AgentResult } from "../../ports/agent.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import { applyGroup, removeGroup } from "../cluster/group-commands.ts"
import { drainReplicas } from "../cluster/replicas.ts"
import { unsealed, unsealedJob } from "../unseal.ts"
import type { CommandChannel } from "./command-channel.ts"

/** An effect that one agent carries out. Routes go to all of them; measurements and hooks are the loop's. */
export type AgentEffect = Exclude<Effect, { kind: "set-routes" | "measure" | "call-hook" }>
type EffectOf<Kind> = Extract<Effect, { kind: Kind }>

/** The agent's response; undefined if there was nothing to send. */
type Sent = Promise<AgentResult | undefined>

export type Execution = {
  readonly channel: CommandChannel
  readonly state: Application
  readonly cluster: ClusterView
  readonly signal: AbortSignal
  /** Copies an artifact to a server that lacks it. */
  readonly transfer: (digest: Digest, to: Agent) => Promise<void>
  /** A transfer may take so long that the effect is no longer wanted afterwards. */
  readonly isStillWanted: () => boolean
}

/** Sends the command for one effect. Every command is safe to repeat. */
export function executeEffect(execution: Execution, effect: AgentEffect): Sent {
  const { channel, state, cluster, signal } = execution
  switch (effect.kind) {
    case "run-job":
      return runJob(execution, whereItRuns(effect.job, cluster))
    case "stop-task":
      return stopTask(execution, effect)
    case "start-instance":
      return startInstance(execution, effect.instance)
    case "apply-group":
      return startGroup(execution, effect.group)
    case "apply-service":
      return applyService(execution, effect)
    case "remove-group":
      return removeGroup(channel.sender(state, cluster, signal), effect)
    case "release-instance":
      return releaseInstance(execution, effect)
    case "stop-instance":
      return stopInstance(execution, effect)
    default:
      return unreachable(effect)
  }
}

async function startInstance(execution: Execution, spec: InstanceSpec): Sent {
  const { channel, cluster, signal } = execution
  const { agent, seen } = channel.at(spec.server, cluster)
  if (!agent || !seen) return undefined
  await execution.transfer(spec.digest, agent)
  if (!execution.isStillWanted()) return undefined
  const instance = unsealed(channel.parts.sealer, channel.app, spec)
  return channel.send(signal, (fence, limit) => agent.startInstance(fence, instance, limit))
}

function startGroup(execution: Execution, group: GroupSpec): Sent {
  const { channel, state, cluster, signal } = execution
  return applyGroup(channel.sender(state, cluster, signal), group, async (agent, isNew) => {
    if (isNew) await execution.transfer(group.digest, agent)
    return execution.isStillWanted() ? unsealed(channel.parts.sealer, channel.app, group) : undefined
  })
}

async function applyService(
  { channel, cluster, signal, transfer }: Execution,
  { service }: EffectOf<"apply-service">,
): Sent {
  const { agent, seen } = channel.at(service.server, cluster)
  const apply = seen && agent?.applyService?.bind(agent)
  if (!agent || !apply) return undefined
  // The release has the files that a Compose service mounts, and may have its image.
  if (service.source) await transfer(service.source.digest, agent)
  const inputs = service.inputs && unsealed(channel.parts.sealer, channel.app, service.inputs)
  return channel.send(signal, (fence, limit) =>
    apply(fence, { ...service, ...(inputs && { inputs }) }, limit),
  )
}

/** Calls every primary router: an instance is released only when none sends it requests. */
async function releaseInstance(
  { channel, cluster, signal }: Execution,
  { instance, drain }: EffectOf<"release-instance">,
): Sent {
  const results = await Promise.all(
    channel.primaries().map(async ({ server }): Sent => {
      const { agent, seen } = channel.at(server, cluster)
      if (!agent || !seen?.router || seen.router.released.includes(instance)) return undefined
      const result = await channel.send(signal, (fence, limit) =>
        agent.releaseInstance(fence, instance, drain, limit),
      )
      return result.kind === "refused" ? result : { kind: "done" }
    }),
  )
  return (
    results.find((result) => result?.kind === "refused") ?? results.find((result) => result !== undefined)
  )
}

async function stopInstance(
  { channel, state, cluster, signal }: Execution,
  { server, instance, grace }: EffectOf<"stop-instance">,
): Sent {
  const { agent, seen } = channel.at(server, cluster)
  if (!agent || !seen?.instances.some(({ id }) => id === instance)) return undefined
  if (agent.instancesOnly) {
    if (!(await drainReplicas(channel.sender(state, cluster, signal), [instance], grace))) return undefined
    // An agent stops only instances that were released through it.
    const result = await channel.send(signal, (fence, limit) =>
      agent.releaseInstance(fence, instance, grace, limit),
    )
    if (result.kind === "refused") return result
    if (result.kind === "busy") return undefined
  }
  const limit = AbortSignal.any([signal, AbortSignal.timeout(channel.parts.pace.call + grace)])
  return agent.stopInstance(channel.nextFence(), instance, grace, limit)
}

async function stopTask(
  { channel, cluster, signal }: Execution,
  { server, job, reason }: EffectOf<"stop-task">,
): Sent {
  const { agent, seen } = channel.at(server, cluster)
  if (!agent || !seen?.jobs.some(({ id, state }) => id === job && state === "running")) return undefined
  return channel.send(signal, (fence, limit) => agent.stopTask(fence, job, reason, limit))
}

/** A test becomes a task on a server that can run it beside the instances. */
function whereItRuns(job: JobSpec, cluster: ClusterView): JobSpec {
  if (job.kind !== "test" || !job.instance) return job
  const { instance, ...test } = job
  const { id, timeout } = job
  const { server, run } = instance
  return run.fromDockerfile || cluster.servers.get(server)?.runsTests
    ? { kind: "task", id, server, timeout, instance }
    : test
}

async function runJob(execution: Execution, job: JobSpec): Sent {
  const { channel, cluster } = execution
  // A test reaches the new instances through a router's address, which is on that router's own loopback.
  const named = channel.parts.agents.get(job.server)
  const tester = job.kind === "test" && (!named || named.instancesOnly) ? channel.primaries()[0] : undefined
  const { agent, seen } = channel.at(tester?.server ?? job.server, cluster)
  if (!agent || !seen) return undefined
  const known = seen.jobs.find(({ id }) => id === job.id)
  // A queued build may have become a hotfix since it was sent.
  const isExpedited = job.kind === "build" && job.hotfix && known?.queued?.isHotfix === false
  if (known) return isExpedited ? startJob(execution, agent, job) : undefined
  if (job.kind === "build") {
    // If no other server has the artifact, the job looks further.
    if (job.recovers) await execution.transfer(job.recovers, agent).catch(() => undefined)
    return startWithSource(execution, agent, job, job.commit)
  }
  if (job.kind !== "test") {
    for (const { digest } of releasesOf(job)) await execution.transfer(digest, agent)
    return startJob(execution, agent, job)
  }
  const listener = seen.router?.listeners[job.route]
  const serves = seen.router?.apps[channel.app]?.routes.some(
    (route) => route.route === job.route && route.pools.length > 0,
  )
  if (!listener || !serves) return undefined
  if ("command" in job) await execution.transfer(job.digest, agent)
  const url = `http://${listener}`
  const baseline = seen.router?.listeners[baselineRouteOf(job.route)]
  if ("browser" in job && baseline)
    return startJob(
      execution,
      agent,
      { ...job, browser: { ...job.browser, baseline: `http://${baseline}` } },
      url,
    )
  const result = await startJob(execution, agent, job, url)
  const needsSource = result?.kind === "refused" && result.code === "no-source"
  return needsSource ? startWithSource(execution, agent, job, commitOf(job.release), url) : result
}

/** The releases whose artifacts a job runs. */
function releasesOf(job: JobSpec): readonly { readonly digest: Digest }[] {
  if (job.kind === "explore") return [job.baseline, job.candidate]
  if (job.kind === "migration-trial")
    return [job.instance, job.reference ?? [], job.previous ?? [], job.replay?.baseline ?? []].flat()
  return job.kind === "task" ? [job.instance] : []
}

async function startJob(
  { channel, signal, isStillWanted }: Execution,
  agent: Agent,
  job: JobSpec,
  url?: string,
): Sent {
  if (!isStillWanted()) return undefined
  const spec = unsealedJob(channel.parts.sealer, channel.app, job)
  return channel.send(signal, (fence, limit) => agent.runJob(fence, spec, url, limit))
}

async function startWithSource(
  execution: Execution,
  agent: Agent,
  job: JobSpec,
  commit: CommitId,
  url?: string,
): Sent {
  const { channel, state, signal } = execution
  const upload = AbortSignal.any([signal, AbortSignal.timeout(120_000)])
  const tar = await channel.parts.source.archive(state.source, commit, upload)
  if (!execution.isStillWanted()) return void tar.destroy()
  const result = await agent.putSource(channel.nextFence(), commit, tar, upload)
  return result.kind === "refused" ? result : startJob(execution, agent, job, url)
}
