import { sumOf } from "../../model/counts.ts"
import { formatCount } from "../../model/format-numbers.ts"
import { type ProcessPoint, type Resource, resourceNames } from "../../model/history.ts"
import type { Symptom, Watch } from "../../model/symptom.ts"
import { thresholds } from "../../model/thresholds.ts"
import { isAccepted } from "../../responses/accepted.ts"
import type { Records } from "../history/records.ts"
import { amountOf, steadyGrowth } from "./lasting-growth.ts"
import { isLeak } from "./leak.ts"

/** `headroom`: the tolerated growth, as a part of the previous release's peak. */
const resources: Readonly<
  Record<Resource, { readonly name: string; readonly unit: string; readonly headroom: number }>
> = {
  memory: { name: "memory", unit: " MB", headroom: 0.5 },
  files: { name: "open files", unit: "", headroom: 1 },
  connections: { name: "outgoing connections", unit: "", headroom: 1 },
}

/** A resource that grows steadily, far beyond anything that the previous release needed. */
export function leakIn({ current, previous }: Records, { accept }: Watch): Symptom | undefined {
  for (const [process, points] of Map.groupBy(current, (point) => point.process))
    for (const resource of resourceNames) {
      const before = previous.find((record) => record.process === process)?.resources[resource]
      if (!before || isAccepted(accept, { endpoint: "", path: resource })) continue
      const leak = leakOf(process, resource, points, before)
      if (leak) return leak
    }
  return undefined
}

function leakOf(
  process: string,
  resource: Resource,
  points: readonly ProcessPoint[],
  { peak, speed }: { readonly peak: number; readonly speed: number },
): Symptom | undefined {
  const { name, unit, headroom } = resources[resource]
  if (points.every((point) => (point[resource] ?? 0) <= peak + thresholds.resources[resource]))
    return undefined
  // A restart frees what has leaked, so the growth of all lives counts together.
  const lives = steadyGrowth(points, resource)
  const [first, last] = [lives[0], lives.at(-1)]
  const usual = { growth: speed * sumOf(lives, ({ from, to }) => to - from), headroom: headroom * peak }
  if (!first || !last || !isLeak(resource, amountOf(lives), usual)) return undefined
  const restarts = lives.length > 1 ? `, and had grown like that before ${lives.length - 1} restarts` : ""
  const growth = `from ${formatCount(last.start)} to ${formatCount(last.end)}${unit} in ${formatCount((last.to - last.from) / 60_000)} minutes`
  return {
    kind: "leak",
    process,
    resource,
    since: first.from,
    because: `the ${name} of process ${process} grew steadily ${growth}${restarts} (previous release: at most ${formatCount(peak)}${unit})`,
  }
}
