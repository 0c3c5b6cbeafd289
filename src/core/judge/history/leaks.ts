import { type ProcessPoint, type Resource, resourceNames } from "../../model/history.ts"
import type { Symptom, Watch } from "../../model/symptom.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { formatCount } from "../format-numbers.ts"
import { amountOf, speedOf, steadyGrowth } from "./growth.ts"
import type { Records } from "./records.ts"

/** Growth is tolerated up to `slack` plus this `share` of the previous release's peak. */
const tolerated: Readonly<Record<Resource, { readonly share: number; readonly slack: number }>> = {
  memory: { share: 0.5, slack: 48 },
  files: { share: 1, slack: 200 },
  connections: { share: 1, slack: 20 },
}

const labels: Readonly<Record<Resource, { readonly name: string; readonly unit: string }>> = {
  memory: { name: "memory", unit: " MB" },
  files: { name: "open files", unit: "" },
  connections: { name: "outgoing connections", unit: "" },
}

/** A resource that grows steadily, far beyond anything that the previous release needed. */
export function leakIn({ current, previous }: Records, { accept }: Watch): Symptom | undefined {
  for (const [process, points] of Map.groupBy(current, (point) => point.process))
    for (const resource of resourceNames) {
      const before = previous.find((record) => record.process === process)?.resources[resource]
      if (!before || isAccepted(accept, "", resource)) continue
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
  const { share, slack } = tolerated[resource]
  if (points.every((point) => (point[resource] ?? 0) <= peak + slack)) return undefined
  // A restart frees what has leaked, so the growth of all lives counts together.
  const lives = steadyGrowth(points, resource)
  const [first, last] = [lives[0], lives.at(-1)]
  if (!first || !last || amountOf(lives) <= slack + share * peak) return undefined
  // A rollback would not help with a leak that both releases have.
  if (speed > speedOf(lives) / 2) return undefined
  const { name, unit } = labels[resource]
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
