import { stripVTControlCharacters } from "node:util"
import { shortCommit } from "../../core/model/ids.ts"
import { serviceId } from "../../core/model/services.ts"
import { testOf } from "../../core/model/test-jobs.ts"
import { queuedChecks } from "../../core/rollout/queued-checks.ts"
import type { Recorded } from "../../core/state/events.ts"
import { placesOf, productionRegions } from "../../core/state/places.ts"
import type { LogSource, LogsView } from "../contract/dashboard.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { endOfLog } from "../routes/log-end.ts"
import { stateOf } from "../routes/reads.ts"

/** `source`: the ID of a job or an instance. `build`: a commit, for its newest build. */
export type LogQuery = { readonly source?: string; readonly build?: string; readonly q?: string }

const limits = { sourcesPerKind: 8, lines: 500, lineLength: 2_000, timeoutMs: 3_000 }

/** Only logs named in the application's own journal can be selected, so its role is enough to read them. */
export async function readLogsView(
  parts: ApiParts,
  app: string,
  { source, build, q = "" }: LogQuery,
): Promise<LogsView> {
  const state = stateOf(parts, app)
  const running = new Set(placesOf(state).flatMap(({ instances }) => Object.keys(instances)))
  const services = (state.services ?? []).map(
    (one): LogSource => ({
      id: serviceId(app, one),
      kind: "service",
      label: `${one.name} in ${one.region}`,
      commit: "",
    }),
  )
  const all = [...sourcesIn(await parts.journal.read(app, 0)).toReversed(), ...services]
  const isLive = ({ id }: LogSource): boolean =>
    productionRegions(state).some(({ instances, weights }) => weights[instances[id]?.pool ?? -1])
  const wanted = source || build
  const selected = wanted
    ? all.find(({ id, kind, commit }) => (source ? id === source : kind === "build" && commit === build))
    : (all.find(isLive) ?? all[0])
  if (wanted && !selected)
    throw new ApiError(
      "unknown-log",
      `${app} has no log for "${wanted.slice(0, 100)}"; choose one at /a/${app}/logs`,
    )
  const log =
    selected &&
    (selected.kind === "instance" || selected.kind === "service"
      ? { instance: selected.id }
      : { job: selected.id })
  const text = log ? await endOfLog(parts, log, AbortSignal.timeout(limits.timeoutMs)) : ""
  const needle = q.toLowerCase()
  const lines = stripVTControlCharacters(text)
    .split(/[\r\n]+/)
    .filter((line) => line !== "" && line.toLowerCase().includes(needle))
  return {
    sources: [...Map.groupBy(all, ({ kind }) => kind).values()].flatMap((group) =>
      group.filter((one, i) => i < limits.sourcesPerKind || one === selected || running.has(one.id)),
    ),
    selected,
    q,
    lines: lines.slice(-limits.lines).map((line) => line.slice(0, limits.lineLength)),
    matches: lines.length,
  }
}

function sourcesIn(events: readonly Recorded[]): readonly LogSource[] {
  const rollouts = new Map<number, { readonly region: string; readonly release: string }>()
  const inRollout = (rollout: number, kind: LogSource["kind"], id: string, name?: string): LogSource => {
    const { region = "", release = "" } = rollouts.get(rollout) ?? {}
    return { id, kind, label: name ? `${name} in ${region}` : id, commit: shortCommit(release) }
  }
  return events.flatMap(({ event }): LogSource | readonly LogSource[] => {
    switch (event.type) {
      case "rollout-queued":
        rollouts.set(event.rollout, event)
        return []
      case "build-started": {
        const label =
          event.rebuilds !== undefined
            ? "Rebuild"
            : event.attempt > 1
              ? `Build, attempt ${event.attempt}`
              : "Build"
        return { id: event.job, kind: "build", label, commit: shortCommit(event.commit) }
      }
      case "verifying-started":
        return event.tests.map(({ job, name }) => inRollout(event.rollout, "test", job, name))
      case "migration-trial-started":
        return inRollout(
          event.rollout,
          "release",
          event.job.id,
          `Migration trial${event.ahead ? ` for ${event.ahead}` : ""}`,
        )
      case "snapshot-started":
        return inRollout(event.rollout, "release", event.job.id, "Snapshot")
      case "snapshot-restore-requested":
        return inRollout(event.pool, "release", event.job.id, "Restore of a snapshot")
      case "test-repeated":
        return inRollout(event.rollout, "test", event.again, `${testOf(event.job)} (retry)`)
      case "release-command-started":
        return inRollout(event.rollout, "release", event.job, "Release command")
      case "instance-requested":
        return inRollout(event.pool, "instance", event.instance)
      default: {
        const title = queuedChecks.find(({ step }) => step.event === event.type)?.title
        return title && "rollout" in event && "job" in event && typeof event.job === "object"
          ? inRollout(
              event.rollout ?? 0,
              "test",
              event.job.id,
              title.charAt(0).toUpperCase() + title.slice(1),
            )
          : []
      }
    }
  })
}
