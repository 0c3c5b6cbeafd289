import { RandomSite } from "../../../sim/random.ts"
import { weighted } from "../../incidents/chance.ts"
import type { TrackerCase } from "../../incidents/tracker-case.ts"
import { trackerHarmlessCases } from "../../incidents/tracker-harmless-cases.ts"
import { deploy } from "./deployment.ts"
import { announcementOf, harmReportsOf, stopOf, watch } from "./reactions.ts"
import { historyMs, maxUseMs } from "./run-case.ts"
import { minute, pushAt, type Timing } from "./schedule.ts"

type Planned = { readonly position: number; readonly of: TrackerCase; readonly timing: Timing }

/** Good releases that follow each other on one control plane. */
export type Chain = {
  readonly number: number
  readonly seed: number
  readonly users: number
  readonly releases: readonly Planned[]
}

/** Immunity's reactions between the push of a good release and that of the next. Each text is a reason. */
export type GoodRow = {
  readonly chain: number
  readonly position: number
  readonly name: string
  readonly users: number
  readonly timing: Timing
  readonly stopped?: string | undefined
  readonly warned?: string | undefined
  readonly external?: string | undefined
  readonly experiment?: string | undefined
  readonly alert?: string | undefined
  /** The rollout had not ended after 45 minutes of use. */
  readonly unfinished?: string | undefined
  readonly error?: string | undefined
}

const chainLength = 20
const useMs = 10 * minute
/** Chains take turns, so that even a short run has every size. */
const teamSizes = [3, 12, 3, 12, 50, 3, 12, 3, 12, 3, 3, 12, 3, 12, 3, 3, 12, 3, 12, 3]
const timingMix: readonly { readonly timing: Timing; readonly weight: number }[] = [
  { timing: "in-use", weight: 75 },
  { timing: "ten-minutes", weight: 20 },
  { timing: "weekend", weight: 5 },
]

/** A chain depends only on the seed and its number, except that the last one may be shorter. */
export function planChains(releases: number, seed: number): readonly Chain[] {
  return Array.from({ length: Math.ceil(releases / chainLength) }, (_, index): Chain => {
    const random = new RandomSite(seed, `chain ${index}`)
    let possible = trackerHarmlessCases
    const planned = Array.from({ length: Math.min(chainLength, releases - index * chainLength) }, (_, at) => {
      const [of, when] = [weighted(possible, random.draw()), weighted(timingMix, random.draw())]
      if (!of || !when) throw new Error("there is no harmless case to draw")
      if (of.isOnce) possible = possible.filter((other) => other !== of)
      return { position: at + 1, of, timing: when.timing }
    })
    return { number: index + 1, seed, users: teamSizes[index % teamSizes.length] ?? 0, releases: planned }
  })
}

/** Adds a row for each release of the chain that has none, and returns early after one that did not succeed. */
export async function continueChain(
  { number, users, releases }: Chain,
  rows: GoodRow[],
  measureMs: number,
): Promise<void> {
  await using deployment = await deploy(users, historyMs, measureMs)
  for (const { position, of, timing } of releases.slice(rows.length)) {
    const release = await pushAt(timing, of, deployment)
    const hasSucceeded = (): boolean => release.rollout()?.phase.name === "succeeded"
    await watch(release, useMs, () => stopOf(release))
    // The next commit also waits for an experiment, which it would otherwise cut short.
    const isSettled = (): boolean =>
      hasSucceeded() && (release.rollout()?.suspicion?.step ?? "reported") === "reported"
    await watch(release, maxUseMs, () => stopOf(release) ?? isSettled())
    const stop = stopOf(release)
    const reasonFor = (type: string): string | undefined =>
      release.events().find(({ event }) => event.type === type)?.because
    rows.push({
      chain: number,
      position,
      name: of.name,
      users,
      timing,
      stopped: stop && `${stop.how}: ${stop.because}`,
      warned: announcementOf(release)?.because,
      external: harmReportsOf(release).find(({ how }) => how === "external")?.because,
      experiment: reasonFor("experiment-started"),
      alert: reasonFor("alert-raised"),
      unfinished: stop || hasSucceeded() ? undefined : deployment.plane.sentence(),
    })
    if (!hasSucceeded()) return
  }
}
