import type { Change } from "../model/finding.ts"
import type { ReleaseId } from "../model/ids.ts"
import type { MetricPolicy, Policy } from "../model/policy.ts"
import { shellQuoted } from "../model/shell.ts"
import { enabledSignals, type SignalsPolicy } from "../model/signals.ts"
import type { DifferingPath, Verdict } from "../model/verdict.ts"
import { acceptEntry, isAccepted } from "../responses/accepted.ts"
import { mayExposeData } from "../responses/trait-rules.ts"
import type { Application } from "../state/application.ts"
import type { Rollout } from "../state/rollout.ts"
import { usageSuspicionOf } from "../state/suspicion.ts"

/** The default signals of a rollout, with the changes that operators accepted after the build. */
export function signalsOf(app: Application, rollout: Rollout): SignalsPolicy | undefined {
  const { signals } = rollout.policy
  return signals && { ...signals, accept: acceptedChanges(app, rollout) }
}

/** The changes that the commit declares, and those that operators accepted. */
export const acceptedChanges = (app: Application, { policy, release }: Rollout): readonly string[] => [
  ...(declaredChanges(policy) ?? []),
  ...(app.releases[release]?.accepted ?? []),
]

/** A stored policy repeats the commit's entries in each part that can have findings. Undefined if it has no such part. */
export const declaredChanges = (policy: Policy): readonly string[] | undefined =>
  (policy.signals ?? policy.rehearsal ?? policy.explore ?? policy.releaseCommand?.copy)?.accept

const isSignal = ({ policy, lastEvaluation }: Rollout, { metric }: Verdict): boolean =>
  lastEvaluation?.stage === "rehearsing" || enabledSignals(policy.signals).some((name) => name === metric)

type HaltingChange = Change & Pick<DifferingPath, "structural" | "state">

/** Findings of default signals or a rehearsal that are not accepted; undefined unless they alone halted the rollout. */
export function haltingChanges(app: Application, rollout: Rollout): readonly HaltingChange[] | undefined {
  const { phase, lastEvaluation } = rollout
  if (phase.name !== "holding") return undefined
  if (phase.hold.why !== "halted" && phase.hold.proposal !== "halt") return undefined
  const accepted = acceptedChanges(app, rollout)
  const suspicion = usageSuspicionOf(rollout)
  if (suspicion?.step === "reported" && suspicion.cause === "release")
    return suspicion.symptom.changes.flatMap((change) =>
      isAccepted(accepted, change)
        ? []
        : { ...change, structural: change.severity === "failure", state: "proven" },
    )
  if (!lastEvaluation) return undefined
  const worse = lastEvaluation.verdicts.filter(({ kind }) => kind === "worse")
  if (worse.length === 0 || !worse.every((verdict) => isSignal(rollout, verdict))) return undefined
  return lastEvaluation.verdicts
    .flatMap((verdict) => (isSignal(rollout, verdict) ? (verdict.paths ?? []) : []))
    .filter((change) => !isAccepted(accepted, change))
}

/**
 * How to accept the changes that halted a rollout. The command includes suspected ones, which would halt the rollout
 * again, and leaves out clear failures.
 */
export function acceptAdvice(app: Application, rollout: Rollout): string | undefined {
  const all = haltingChanges(app, rollout) ?? []
  if (all.length === 0 || all.some(({ structural, state }) => structural && state === "proven"))
    return undefined
  return adviceToAccept(
    app,
    rollout,
    all.filter(({ structural }) => !structural),
  )
}

/** The command that accepts these changes. One that may expose data is never accepted together with others. */
export function adviceToAccept(app: Application, rollout: Rollout, changes: readonly Change[]): string {
  const [risky, others] = [changes.filter(mayExposeData), changes.filter((one) => !mayExposeData(one))]
  const run = (some: readonly Change[]): string =>
    `run: ${acceptCommand(app, rollout, some.map(acceptEntry))}`
  if (risky.length === 0) return `If the change is intended, ${run(others)}`
  return others.length === 0
    ? `This may expose private data. If the change is intended, ${run(risky)}`
    : `The change ${quoted(risky.map(acceptEntry))} may expose private data, and must be accepted separately. If the others are intended, ${run(others)}`
}

export const acceptCommand = (
  { app }: Application,
  { number }: Rollout,
  entries: readonly string[],
): string => `immunity accept ${app}#${number} ${quoted(entries)} --reason WHY`

const quoted = (entries: readonly string[]): string => [...new Set(entries)].map(shellQuoted).join(" ")

/** With this many endpoints, a change is likely to show at further ones, and to halt the rollout again. */
const widespread = 3

/** Entries without an endpoint, for the fields and headers that have changed in the same way at several. */
export function widespreadEntries(changes: readonly DifferingPath[]): readonly string[] {
  const shared = changes.filter(
    (one) =>
      one.endpoint !== "" && !one.structural && !mayExposeData(one) && /^(header |body[.[])/.test(one.path),
  )
  const byEntry = Map.groupBy(shared, (change) => acceptEntry({ ...change, endpoint: "" }))
  return [...byEntry].flatMap(([entry, same]) => (same.length >= widespread ? entry : []))
}

/** The sentence of a stored finding. A comparison on a mirror stores only its numbers. */
export const describePath = ({ because, endpoint, path, sample, raw, noise }: DifferingPath): string =>
  because ??
  `${endpoint} ${path}: ${sample ? `${sample.stable} → ${sample.candidate}; ` : ""}differed ${raw} times on the canary only, and ${noise} times between baseline instances`

/** A release's metrics, including the paths accepted after the build. */
export function withAccepted(
  app: Application,
  release: ReleaseId,
  metrics: readonly MetricPolicy[],
): readonly MetricPolicy[] {
  const accepted = app.releases[release]?.accepted
  if (!accepted) return metrics
  return metrics.map((metric) =>
    metric.source.type === "answers"
      ? { ...metric, source: { ...metric.source, accept: [...metric.source.accept, ...accepted] } }
      : metric,
  )
}
