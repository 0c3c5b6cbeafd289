import type { InstanceSpec } from "../src/core/state/effects.ts"
import type { Difference } from "../src/core/state/events.ts"
import type { AgentInstance } from "../src/ports/agent.ts"
import type { Mount } from "../src/testing/memory-storage.ts"
import type { GroupStart } from "./container-group.ts"
import type { Nature } from "./scenario.ts"

export type SimInstance = Partial<Pick<GroupStart, "worksAt" | "fault">> & {
  /** The number of the instance on this server. */
  readonly serial: number
  readonly spec: InstanceSpec
  readonly app: string
  readonly mounts: readonly Mount[]
  /** Set if the platform created it; it is then restarted in place after a crash. */
  readonly group: string | undefined
  restarts: number
  readonly startedAt: number
  readonly readyAt: number
  readonly nature: Nature
  endedAt: number | undefined
  /** Whether a command stopped it. */
  stopped: boolean
  /** Its probe fails from `unreadySince` until `unreadyUntil`. */
  unreadySince: number
  unreadyUntil: number
  /** It responds neither to probes nor to requests. */
  isHung?: true
  differences: readonly Difference[]
  /** The end of its last request. */
  busyUntil: number
}

export function stateOf(instance: SimInstance, now: number): AgentInstance["state"] {
  if (instance.endedAt !== undefined && instance.endedAt <= now) return "ended"
  if (now < instance.readyAt) return "starting"
  return now >= instance.unreadyUntil && !instance.isHung ? "ready" : "unready"
}

/** A member of a release that crashes is restarted every three seconds. */
export const restartsOf = ({ group, nature, restarts, startedAt }: SimInstance, now: number): number =>
  group !== undefined && nature === "crashes" ? Math.floor((now - startedAt) / 3_000) : restarts

export const responds = (
  { endedAt, readyAt, worksAt = readyAt, isHung }: SimInstance,
  now: number,
): boolean => endedAt === undefined && now >= worksAt && !isHung

/** Whether it belongs to a process type beside the application's main one. */
export const isWorker = ({ run }: Pick<InstanceSpec, "run">): boolean =>
  run.start === "worker" || run.start === "clock"

export const addressOf = ({ serial }: SimInstance): string => `127.0.0.1:${20_000 + serial}`
