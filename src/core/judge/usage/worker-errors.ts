import { countOfNoun } from "../../model/format-numbers.ts"
import { linesIn, type WorkerAssessment, type WorkerWatch } from "../../model/usage.ts"
import { newKindsIn } from "./new-errors.ts"
import type { UsageRecord } from "./usage-record.ts"

/** The readings of the error that is suspected, or else of the workers' most frequent new one. */
export function workerErrorIn(record: UsageRecord, watch: WorkerWatch): WorkerAssessment | undefined {
  const { rollout, previous, clearedAt, suspicion } = watch
  const signature = suspicion?.signature ?? mostFrequent(record, watch)
  const logged = signature === undefined ? undefined : record.errors[signature]
  if (signature === undefined || !logged) return undefined
  const readings = logged.latest.filter(
    ({ pool, at }) => [rollout, previous].includes(pool) && at > clearedAt,
  )
  const own = readings.filter(({ pool }) => pool === rollout)
  const { process = "web" } = logged
  const because = `its process ${process} has logged "${signature}" ${countOfNoun(linesIn(own), "time")}, and no earlier release has`
  return {
    rollout,
    since: suspicion?.since,
    symptom: { kind: "new-error", process, signature, since: own[0]?.at ?? 0, because },
    readings,
  }
}

function mostFrequent(record: UsageRecord, watch: WorkerWatch): string | undefined {
  const [first] = newKindsIn(record, { ...watch, announcements: [] })
    .filter(({ process, isCrash }) => !isCrash && (process !== undefined || watch.includesWeb))
    .map(({ signature, readings }) => ({
      signature,
      lines: linesIn(readings.filter(({ at }) => at > watch.clearedAt)),
    }))
    .filter(({ lines }) => lines > 0)
    .sort((a, b) => b.lines - a.lines)
  return first?.signature
}
