import { commitOf } from "../core/model/configuration.ts"
import type { RolloutNumber } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"
import type { Event } from "../core/state/events.ts"
import type { StoredEvent } from "../ports/journal.ts"

export type Attributes = Readonly<Record<string, string | number>>

export type Span = {
  readonly name: string
  readonly from: Instant
  readonly to: Instant
  /** Why it failed; undefined if it did not. */
  readonly failed: string | undefined
  readonly attributes: Attributes
  readonly events: readonly { readonly name: string; readonly at: Instant; readonly attributes: Attributes }[]
}

/** `parts` lie inside `whole`. `id` is the same whenever the trace is derived again. */
export type RolloutTrace = { readonly id: string; readonly whole: Span; readonly parts: readonly Span[] }

/** The results of the semantic conventions for CI/CD. */
const results: Readonly<Partial<Record<Event["type"], string>>> = {
  "rollout-succeeded": "success",
  "rolled-back": "failure",
  "rollout-failed": "failure",
  "rollback-failed": "error",
  "rollout-not-proven": "timeout",
  "rollout-cancelled": "cancellation",
  "rollout-superseded": "skip",
}

/** The rollout that ends with this event; undefined for all others. */
export const endedBy = ({ event }: Pick<StoredEvent, "event">): RolloutNumber | undefined =>
  event.type in results && "rollout" in event ? event.rollout : undefined

/** One rollout from its commit to the event that ended it. `events`: the journal of its application. */
export function rolloutTrace(events: readonly StoredEvent[], end: StoredEvent): RolloutTrace | undefined {
  const number = endedBy(end)
  const own = events.filter(
    ({ event, version }) => version <= end.version && "rollout" in event && event.rollout === number,
  )
  const queued = own.find(({ event }) => event.type === "rollout-queued")
  if (queued?.event.type !== "rollout-queued") return undefined
  const { release, region, attempt } = queued.event
  // A rollout that succeeded may be rolled back later, which is a trace of its own.
  const before = own.findLastIndex((one) => one.version < end.version && endedBy(one) !== undefined)
  const since = own.slice(before + 1)
  const isFirst = before < 0
  const found = isFirst
    ? events.find(({ event }) => event.type === "commit-found" && event.commit === release)
    : undefined
  const result = results[end.event.type] ?? "error"
  const begins = found ?? since[0] ?? end
  return {
    id: `${end.stream}#${number} ${begins.hash}`,
    whole: {
      name: `${end.stream} to ${region}`,
      from: begins.at,
      to: end.at,
      failed: result === "failure" || result === "error" ? end.because : undefined,
      attributes: {
        "cicd.pipeline.name": end.stream,
        "cicd.pipeline.run.id": `${end.stream}#${number}`,
        "cicd.pipeline.result": result,
        "deployment.environment.name": region,
        "deployment.name": end.stream,
        "deployment.id": `${end.stream}#${number}`,
        "deployment.status": result === "success" ? "succeeded" : "failed",
        "vcs.ref.head.revision": commitOf(release),
        "immunity.release": release,
        "immunity.attempt": attempt,
      },
      events: [],
    },
    parts: [...(found ? buildsOf(events, release, queued) : []), ...testsIn(since), ...phasesIn(since)],
  }
}

function buildsOf(events: readonly StoredEvent[], commit: string, before: StoredEvent): readonly Span[] {
  const about = events.filter(
    ({ event, version }) => version <= before.version && "commit" in event && event.commit === commit,
  )
  return about.flatMap((startedAt, at) => {
    if (startedAt.event.type !== "build-started") return []
    const ended = about.slice(at).find(({ event }) => /^build-(succeeded|failed)$/.test(event.type))
    return ended ? [task("build", "build", startedAt.event.job, startedAt, ended)] : []
  })
}

const testsIn = (events: readonly StoredEvent[]): readonly Span[] =>
  events.flatMap((startedAt) => {
    if (startedAt.event.type !== "verifying-started") return []
    return startedAt.event.tests.flatMap(({ name, job }) => {
      const ended = events.find(({ event }) => "job" in event && event.job === job)
      return ended ? [task(`test ${name}`, "test", job, startedAt, ended)] : []
    })
  })

/** The phases of a rollout, one after the other, with the polls in each. */
function phasesIn(events: readonly StoredEvent[]): readonly Span[] {
  const begins = events.flatMap((one) => {
    const name = phaseOf(one.event)
    return name === undefined ? [] : [{ one, name }]
  })
  return begins.map(({ one, name }, at): Span => {
    const next = begins[at + 1]?.one ?? events.at(-1) ?? one
    const inside = events.filter(({ version }) => version > one.version && version <= next.version)
    return { ...task(name, "deploy", name, one, next), failed: undefined, events: inside.flatMap(noteOf) }
  })
}

function phaseOf(event: Event): string | undefined {
  switch (event.type) {
    case "rollout-queued":
      return "wait"
    case "provisioning-started":
      return `start instances for step ${event.step + 1}`
    case "verifying-started":
      return `test step ${event.step + 1}`
    case "mirroring-started":
      return "compare mirrored requests"
    case "step-started":
      return `step ${event.step + 1} with ${Math.round(event.weight * 100)}% of traffic`
    case "bake-started":
      return "bake"
    case "abort-started":
      return "roll back"
    default:
      return undefined
  }
}

/** Decisions, holds and approvals, as events of the span that they fall into. */
function noteOf({ event, at, by, because }: StoredEvent): Span["events"] {
  switch (event.type) {
    case "evaluated": {
      const { action, rule, autonomy, because: why } = event.evaluation.decision
      const verdicts = event.evaluation.verdicts.map(({ metric, kind }) => `${metric} ${kind}`).join(", ")
      return [{ name: "decision", at, attributes: { action, rule, autonomy, because: why, verdicts } }]
    }
    case "held":
    case "hold-ended":
    case "gate-approved":
    case "gate-rejected":
    case "window-extended":
    case "experiment-started":
    case "harm-reported":
    case "errors-announced":
    case "suspicion-ended":
      return [{ name: event.type, at, attributes: { by, because } }]
    default:
      return []
  }
}

const task = (name: string, type: string, id: string, startedAt: StoredEvent, ended: StoredEvent): Span => {
  const failed = /^(build|test)-failed$/.test(ended.event.type) ? ended.because : undefined
  return {
    name,
    from: startedAt.at,
    to: ended.at,
    failed,
    attributes: {
      "cicd.pipeline.task.name": name,
      "cicd.pipeline.task.type": type,
      "cicd.pipeline.task.run.id": id,
      "cicd.pipeline.task.run.result": failed === undefined ? "success" : "failure",
    },
    events: [],
  }
}
