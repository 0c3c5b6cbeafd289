import { type Bridge, statementOf } from "../model/bridge.ts"
import { formatDuration } from "../model/durations.ts"
import type { ExplorationSummary } from "../model/exploration.ts"
import { countOfNoun, listOf } from "../model/format-numbers.ts"
import type {
  Compatibility,
  MigrationFinding,
  MigrationSummary,
  MigrationTrialResult,
  UnsafeStart,
} from "../model/migration-trial.ts"
import type { Duration } from "../model/time.ts"
import { requiredColumns } from "./bridges.ts"
import { editFor } from "./edits.ts"
import { effectsOn, migrationFinding } from "./effects-on-data.ts"
import { type DatabaseChange, isUnchanged, type LockTimes, type Observed } from "./observation.ts"

/** One run of the release command on copies. `failure` continues "fails on a copy of the data". */
export type TrialEvidence = {
  readonly databases: readonly DatabaseChange[]
  readonly locks: LockTimes
  readonly failure?: string | undefined
  /** The command has run to its end. */
  readonly hasFinished: boolean
  /** Stores and parts of the command that the run did not cover. */
  readonly gaps: readonly string[]
  /** The same, where the control has the same gap. These raise no doubt about the previous release. */
  readonly routineGaps?: readonly string[] | undefined
  readonly unsafeStart?: UnsafeStart | undefined
  /** The exploration of the previous release on the migrated schema, or why it broke off. */
  readonly replay?: ExplorationSummary | { readonly failure: string } | undefined
  /** How long the command ran. */
  readonly duration?: Duration | undefined
  /** `databases` already has their defaults. */
  readonly bridges?: readonly Bridge[] | undefined
  /** Why required columns were not bridged, by the subject of their finding. */
  readonly notBridged?: ReadonlyMap<string, string> | undefined
}

const [maxFindingsOfRule, maxChanges] = [10, 20]

export function summarizeTrial(evidence: TrialEvidence, maxLock: Duration): MigrationSummary {
  const { databases, locks, failure, replay, duration, unsafeStart, bridges = [] } = evidence
  const effects = databases.flatMap((database) => withEdits(database, evidence.notBridged))
  const findings = [
    ...(failure === undefined
      ? []
      : [migrationFinding("failure", "", `fails on a copy of the data ${failure}`)]),
    ...effects.flatMap((effect) => ("rule" in effect ? effect : [])),
    ...Object.entries(locks).flatMap(([name, time]) =>
      time > maxLock
        ? migrationFinding("lock", name, `would block writes to ${name} for ${formatDuration(time)}`)
        : [],
    ),
    ...(replay && "findings" in replay ? replay.findings : []).map(({ entry, because }) =>
      migrationFinding("replay", entry.replace(/^explore /, ""), `breaks the previous release: ${because}`),
    ),
  ]
  const doubts = effects.flatMap((effect) => ("doubt" in effect ? effect.doubt : []))
  const changes = effects.flatMap((effect) => ("change" in effect ? effect.change : []))
  const unreplayed =
    replay && "failure" in replay ? [`the previous release was not replayed: ${replay.failure}`] : []
  const gaps = [
    ...evidence.gaps,
    // A replay starts the previous release, so its failure says nothing about instances that are already running.
    ...(unsafeStart ? [] : unreplayed),
    ...(replay && "findings" in replay && replay.cutShort?.by === "time"
      ? ["the replay of the previous release ran out of time"]
      : []),
  ]
  const untouched = databases.filter(isUnchanged).map(({ name }) => name)
  const isBroken = findings.some(({ rule }) => rule === "breaks" || rule === "replay")
  const isCertain = doubts.length + gaps.length === 0 && findings.every(({ rule }) => rule === "lock")
  const whenCertain = untouched.length === databases.length ? "unchanged" : "compatible"
  return {
    findings: bounded(findings),
    compatibility: isBroken ? "incompatible" : isCertain ? whenCertain : "unknown",
    changes: [...new Set([...doubts, ...changes])].slice(0, maxChanges),
    gaps: [...gaps, ...(unsafeStart ? unreplayed : []), ...(evidence.routineGaps ?? [])],
    untouched: evidence.hasFinished ? untouched : [],
    ...(duration !== undefined && { duration }),
    ...(bridges.length > 0 && { bridges }),
    ...(unsafeStart && { unsafeStart }),
  }
}

/** The effects on a database, where each change that breaks the previous release has the edit that avoids it. */
function withEdits(database: DatabaseChange, notBridged: TrialEvidence["notBridged"]): readonly Observed[] {
  const required = new Map(
    requiredColumns(database).map((one) => [migrationFinding("breaks", one.subject, "").entry, one]),
  )
  return effectsOn(database).map((effect) => {
    if (!("rule" in effect) || effect.breaking === undefined) return effect
    const { breaking, because, ...finding } = effect
    const column = required.get(finding.entry)
    const reason = column && notBridged?.get(column.subject)
    return {
      ...finding,
      because: reason ? `${because} (it was not bridged, because ${reason})` : because,
      edit: editFor(column?.obstacle ? "distinct" : breaking, database.after),
    }
  })
}

/** The findings past the limit become one, so that they too must be accepted. */
const bounded = (findings: readonly MigrationFinding[]): readonly MigrationFinding[] =>
  [...Map.groupBy(findings, ({ rule }) => rule)].flatMap(([rule, all]) => {
    const rest = all.slice(maxFindingsOfRule).map(({ entry }) => entry.split(" ").slice(2).join(" "))
    const because = `has ${countOfNoun(rest.length, "further finding")} of this kind: ${listOf(rest, 10)}`
    return [
      ...all.slice(0, maxFindingsOfRule),
      ...(rest.length > 0 ? [migrationFinding(rule, "others", because)] : []),
    ]
  })

const compatibilityClauses: Readonly<Record<Compatibility, string>> = {
  unchanged: "there is nothing to migrate",
  compatible: "the previous release is compatible",
  incompatible: "the previous release is not compatible",
  unknown: "the previous release is not known to be compatible",
}

/** Continues a sentence about the previous release. */
export const describeUnsafeStart = (kind: UnsafeStart): string =>
  kind === "fails" ? "failed to start on a copy of the data" : "would change the schema if it started"

/** A trial's result as a clause, such as "tried on a copy: adds orders.total; the previous release is compatible". */
export function describeTrial(result: MigrationTrialResult): string {
  if (result.kind === "skipped") return `not tried, because ${result.because}`
  const { findings, changes, compatibility, unsafeStart, bridges = [] } = result
  const parts = [
    ...(findings.length > 0 ? [countOfNoun(findings.length, "finding")] : []),
    ...(changes.length > 0 ? [listOf(changes)] : []),
    ...(bridges.length > 0 ? [`bridged with ${bridges.map(statementOf).join(" and ")}`] : []),
    compatibilityClauses[compatibility],
    ...(unsafeStart
      ? [`it ${describeUnsafeStart(unsafeStart)} after the migration, so Immunity will not start it again`]
      : []),
  ]
  return `tried on a copy: ${parts.join("; ")}`
}
