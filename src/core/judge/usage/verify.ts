import { listOf } from "../../model/format-numbers.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Instant } from "../../model/time.ts"
import {
  isFailure,
  maxChanges,
  maxClients,
  type RegionUsage,
  type UsageAssessment,
  type UsageSymptom,
  type Verification,
  type WorkerAssessment,
} from "../../model/usage.ts"
import { acceptEntry, isAccepted, isRemoved } from "../../responses/accepted.ts"
import { responses, successes } from "../../responses/outcomes.ts"
import { count } from "../../responses/rules.ts"
import { isWrite, sentToSignIn } from "../../responses/use.ts"
import { isUsual, merged } from "./behaviour.ts"
import { evidenceOn } from "./experiment.ts"
import { failedReadsIn } from "./failed-reads.ts"
import { findingsIn, observedIn, type UsageFinding } from "./findings.ts"
import { type NewErrors, newErrorsIn } from "./new-errors.ts"
import { isComparedWith, withSettings } from "./update-record.ts"
import type { Behaviour, EndpointEvidence, UsageRecord } from "./usage-record.ts"
import { workerErrorIn } from "./worker-errors.ts"

/** `message` names only the first few of the `unverified` endpoints. */
export type Progress = { readonly message: string; readonly unverified: readonly string[] }

export type Verified = {
  readonly record: UsageRecord
  /** Undefined unless a release is judged. */
  readonly assessment: UsageAssessment | undefined
  /** Undefined once the judged release has shown all usual endpoints to work. */
  readonly progress: Progress | undefined
  /** The endpoints at which the judged release is still compared with the record. */
  readonly compared: readonly string[]
  /** Undefined unless a live release is watched for errors. */
  readonly errors: NewErrors | undefined
  /** Undefined unless a worker has logged a new error. */
  readonly workers: WorkerAssessment | undefined
}

/** `changed`: an operator has accepted that it behaves differently now. */
type Standing = "verified" | "changed" | "doubtful" | "suspected" | "open"

const { usage } = thresholds

/** Compares a region's releases with its record, and lets what they have shown to work become the record. */
export function verify(before: UsageRecord, region: RegionUsage, now: Instant): Verified {
  const record = withSettings(before, region)
  const errors = region.errorWatch && newErrorsIn(record, region.errorWatch, now)
  const workers = region.workerWatch && workerErrorIn(record, region.workerWatch)
  let current: Verified = {
    record,
    assessment: undefined,
    progress: undefined,
    compared: [],
    errors,
    workers,
  }
  for (const verification of region.verifications)
    current = { ...current, ...verifyOne(current.record, verification, now) }
  const open = Object.entries(current.record.trials).filter(([pool]) =>
    region.verifications.some(({ rollout, isOver }) => rollout === Number(pool) && !isOver),
  )
  return open.length === Object.keys(current.record.trials).length
    ? current
    : { ...current, record: { ...current.record, trials: Object.fromEntries(open) } }
}

function verifyOne(before: UsageRecord, verification: Verification, now: Instant): Partial<Verified> {
  const { rollout, isRollingOut, isJudged, isOver, suspicion, excused } = verification
  const observed = observedIn(before, verification)
  const findings = findingsIn(before, verification, observed)
  const standings = new Map(
    Object.entries(before.trials[rollout] ?? {}).map(([endpoint, evidence]) => [
      endpoint,
      standingOf(endpoint, before.endpoints[endpoint], evidence, findings, verification),
    ]),
  )
  const record = isRollingOut ? before : withSettled(before, standings, verification)
  if (isOver) return { record: withoutRemoved(record, verification) }
  if (!isJudged) return { record }
  const unexplained = findings.filter(
    (finding) => isFailure(finding) && !finding.changes.some(({ endpoint }) => excused.includes(endpoint)),
  )
  const assessment = {
    rollout,
    since: suspicion?.since,
    symptom:
      (excused.length > 0 ? symptomOf(unexplained, before, verification, now) : undefined) ??
      symptomOf(findings, before, verification, now),
    evidence: suspicion?.symptom && evidenceOn(suspicion.symptom, verification, observed, before),
    failedReads: failedReadsIn(before, verification, now),
    repeated: before.repeated,
  }
  const compared = Object.entries(record.endpoints).flatMap(([endpoint, known]) =>
    isComparedWith(known, rollout) ? endpoint : [],
  )
  return {
    record,
    assessment,
    compared,
    progress: progressOf(record, compared, standings, verification, now),
  }
}

function standingOf(
  endpoint: string,
  known: Behaviour | undefined,
  { behaviour }: EndpointEvidence,
  findings: readonly UsageFinding[],
  { accept, suspicion }: Verification,
): Standing {
  if (suspicion?.symptom?.changes.some((change) => change.endpoint === endpoint)) return "suspected"
  const own = findings.flatMap(({ changes, strength }) =>
    changes.flatMap((change) => (change.endpoint === endpoint ? { change, strength } : [])),
  )
  const open = own.filter(({ change }) => !isAccepted(accept, change))
  if (open.length > 0) return open.some(({ strength }) => strength === "suspected") ? "suspected" : "doubtful"
  if (own.length > 0) return "changed"
  // A form that is shown again has status 200, but verifies nothing unless that is the endpoint's usual response.
  const isOnlyTurnedAway = known && passedIn(known) >= usage.verified && passedIn(behaviour) < usage.verified
  return isUsual(behaviour) && !isOnlyTurnedAway ? "verified" : "open"
}

const passedIn = ({ counts }: Behaviour): number => count(counts, successes) - (counts[sentToSignIn] ?? 0)

/** An endpoint is settled once it has had enough requests, or is verified when its release's time is over. */
function withSettled(
  record: UsageRecord,
  standings: ReadonlyMap<string, Standing>,
  { rollout: pool, isOver }: Verification,
): UsageRecord {
  const [endpoints, trials] = [{ ...record.endpoints }, { ...record.trials[pool] }]
  for (const [endpoint, standing] of standings) {
    const [known, behaviour] = [endpoints[endpoint], trials[endpoint]?.behaviour]
    if (!known || !behaviour || standing === "suspected" || standing === "open") continue
    const uses = count(behaviour.counts, responses)
    if (standing === "doubtful" ? uses < 2 * usage.enough : uses < usage.enough && !isOver) continue
    endpoints[endpoint] =
      standing === "changed"
        ? { ...behaviour, pool }
        : { ...merged(known, behaviour), pool, isInherited: true }
    delete trials[endpoint]
  }
  return Object.keys(trials).length === standings.size
    ? record
    : { ...record, endpoints, trials: { ...record.trials, [pool]: trials } }
}

/** An acceptance holds for one release, so the record forgets its removed endpoints before the next one waits for them. */
function withoutRemoved(record: UsageRecord, { rollout, accept }: Verification): UsageRecord {
  const all = Object.entries(record.endpoints)
  const kept = all.filter(([endpoint, { pool }]) => pool >= rollout || !isRemoved(accept, endpoint))
  return kept.length === all.length ? record : { ...record, endpoints: Object.fromEntries(kept) }
}

function symptomOf(
  findings: readonly UsageFinding[],
  { endpoints }: UsageRecord,
  { accept }: Verification,
  now: Instant,
): UsageSymptom | undefined {
  const suspected = findings
    .filter(
      ({ strength, changes }) => strength === "suspected" && !changes.every((one) => isAccepted(accept, one)),
    )
    .sort((a, b) => Number(isFailure(b)) - Number(isFailure(a)))
  const [worst] = suspected
  if (!worst) return undefined
  const all = suspected.flatMap(({ changes }) => changes).filter((change) => !isAccepted(accept, change))
  const changes = [...Map.groupBy(all, acceptEntry).values()].flatMap(([first]) => first ?? [])
  const others = changes.length - worst.changes.length
  const alike = suspected.filter((finding) => isFailure(finding) === isFailure(worst))
  return {
    kind: "usage",
    because: `${worst.because}${others > 0 ? `, and ${others} more` : ""}`,
    since: worst.since,
    foundAt: now,
    changes: changes.slice(0, maxChanges),
    clients: [...new Set(alike.flatMap(({ clients }) => clients))].slice(-maxClients),
    rate: worst.rate,
    ...(worst.error !== undefined && { error: worst.error }),
    lastWorkedOn: Math.max(...worst.changes.map(({ endpoint }) => endpoints[endpoint]?.pool ?? 0)),
  }
}

function progressOf(
  { endpoints }: UsageRecord,
  compared: readonly string[],
  standings: ReadonlyMap<string, Standing>,
  { accept }: Verification,
  now: Instant,
): Progress | undefined {
  const usual = Object.entries(endpoints)
    .filter(
      ([endpoint, known]) => isUsual(known) && (now - known.usedAt < usage.period || standings.has(endpoint)),
    )
    .flatMap(([endpoint]) => (isRemoved(accept, endpoint) ? [] : endpoint))
  const waiting = usual
    .filter(
      (endpoint) =>
        compared.includes(endpoint) && !["verified", "changed"].includes(standings.get(endpoint) ?? ""),
    )
    .sort((a, b) => Number(isWrite(b)) - Number(isWrite(a)) || a.localeCompare(b))
  if (waiting.length === 0) return undefined
  const lists = Object.entries({
    "not used yet": waiting.filter((endpoint) => !standings.has(endpoint)),
    "not used enough": waiting.filter((endpoint) => standings.has(endpoint)),
  }).flatMap(([label, names]) => (names.length > 0 ? `${label}: ${listOf(names)}` : []))
  const verified = `${usual.length - waiting.length} of ${usual.length} usual endpoints verified`
  return { message: [verified, ...lists].join("; "), unverified: waiting }
}
