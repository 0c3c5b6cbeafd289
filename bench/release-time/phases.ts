import type { TimelineEntry } from "../../src/api/contract/views.ts"

export type Phase = { readonly name: string; readonly ms: number }

type Entry = Pick<TimelineEntry, "at" | "type">

/** Divides the time from a commit to its rollout's success or last event, without gaps. `entries`: oldest first. */
export function phasesOf(
  committedAt: number,
  entries: readonly Entry[],
  first = "noticing the commit",
): readonly Phase[] {
  const durations = new Map<string, number>()
  let current = { name: first, since: committedAt }
  let step = 0
  for (const { at, type } of entries) {
    if (type === "provisioning-started") step += 1
    durations.set(current.name, (durations.get(current.name) ?? 0) + at - current.since)
    current = { name: phaseAfter(type, step) ?? current.name, since: at }
    if (type === "rollout-succeeded") break
  }
  return [...durations].flatMap(([name, ms]) => (ms === 0 ? [] : [{ name, ms }]))
}

function phaseAfter(type: string, step: number): string | undefined {
  const phases: Readonly<Record<string, string>> = {
    "commit-found": "build",
    "build-succeeded": "queued",
    "provisioning-started": `step ${step}: until the instances are healthy`,
    "verifying-started": `step ${step}: tests`,
    "step-started": `step ${step}: shifting traffic`,
    "step-reached": `step ${step}: analysis`,
    "bake-started": "bake",
  }
  return phases[type]
}
