import type { Instance as GroupInstance } from "@aws-sdk/client-auto-scaling"
import type { Instance } from "@aws-sdk/client-ec2"
import type { TargetHealth } from "@aws-sdk/client-elastic-load-balancing-v2"
import { lostExit } from "../../core/instances/lost-exit.ts"
import type { InstanceId } from "../../core/model/ids.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Exit } from "../../core/state/events.ts"
import type { Member } from "../../ports/compute.ts"

/** One instance as the three services report it. Any of them may lag behind the others. */
export type MemberReading = {
  readonly id: InstanceId
  readonly inGroup: GroupInstance | undefined
  readonly instance: Instance | undefined
  readonly target: TargetHealth | undefined
  readonly isOutsideRule: boolean
  readonly port: number
  readonly isWorker: boolean
  readonly startTimeout: Duration
}

/** The member after a reading. It never returns to an earlier stage, because the reading may be stale. */
export function memberOf(reading: MemberReading, previous: Member | undefined, now: Instant): Member {
  if (previous?.state === "ended") return previous
  const { id, instance, port } = reading
  const startedAt = previous?.startedAt ?? instance?.LaunchTime?.getTime() ?? now
  const address = previous?.address ?? (instance?.PrivateIpAddress && `${instance.PrivateIpAddress}:${port}`)
  const exit = exitOf(reading, previous)
  const health = healthOf(reading, previous, now - startedAt > reading.startTimeout)
  return {
    id,
    startedAt,
    address,
    exit,
    memory: undefined,
    differences: [],
    state: exit ? "ended" : "running",
    ...(address === undefined ? { health: "starting" } : health),
  }
}

const failedExit = (because: string): Exit => ({ code: undefined, signal: undefined, because })

function exitOf(
  { inGroup, instance, target }: MemberReading,
  previous: Member | undefined,
): Exit | undefined {
  const isDown = /^(shutting-down|terminated|stopping|stopped)$/.test(instance?.State?.Name ?? "")
  const isLeaving = /^(Terminat|Detach|EnteringStandby|Standby)/.test(inGroup?.LifecycleState ?? "")
  if (!isDown && !isLeaving) return undefined
  const { Code: code, Message: message } = instance?.StateReason ?? {}
  if (code === "Client.InstanceInitiatedShutdown")
    return failedExit("the application exited, which shut its instance down")
  const failure = target?.State === "unhealthy" ? describe(target) : previous?.probe
  if (!isDown && inGroup?.HealthStatus?.toLowerCase() === "unhealthy" && failure !== undefined)
    return failedExit(`Auto Scaling replaced it after failed health checks: ${failure}`)
  return lostExit(isDown && message ? message : "Auto Scaling took it out of service")
}

function healthOf(
  { inGroup, target, isWorker, isOutsideRule }: MemberReading,
  previous: Member | undefined,
  isOld: boolean,
): Pick<Member, "health" | "probe"> {
  const unchanged = { health: previous?.health ?? "starting", probe: previous?.probe } as const
  if (isWorker) return inGroup?.LifecycleState === "InService" ? { health: "ready" } : unchanged
  if (target?.State === "healthy") return { health: "ready" }
  if (target?.State === "unhealthy") {
    const wasReady = previous ? previous.health !== "starting" : isOld
    return { health: wasReady ? "unready" : "starting", probe: describe(target) }
  }
  // A standby group is not checked while it is out of the rule, which a new agent cannot tell from the group.
  if (isOutsideRule && target?.Reason === "Target.NotInUse" && !previous && isOld) return { health: "ready" }
  if (target?.State === "unused" && unchanged.health === "starting")
    return { health: "starting", probe: describe(target) }
  return unchanged
}

const describe = ({ Description, Reason }: TargetHealth): string =>
  Description ?? Reason ?? "the load balancer reports it as unhealthy"
