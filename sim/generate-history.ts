import { generate, happeningOf, planOf } from "./generate.ts"
import { Chance } from "./random.ts"
import type { AppPlan, Nature, OperatorCommand, ReleasePlan, Scenario, ScenarioEvent } from "./scenario.ts"

const natures: readonly Nature[] = [
  "good",
  "good",
  "harms-with-traffic",
  "harms-while-running",
  "harmful-migration",
  "fails-late",
  "fails-late",
]
/** Each kind of fault with the share of the seeds that have it. */
const faults: readonly (readonly [ScenarioEvent["kind"], number])[] = [
  ["crash", 0.4],
  ["pause", 0.2],
  ["partition", 0.2],
  ["kill-switch", 0.25],
  ["router-restart", 0.15],
  ["router-unreachable", 0.1],
  ["store", 0.1],
  ["metrics", 0.1],
  ["traffic", 0.1],
  ["instance-crash", 0.1],
  ["instance-flap", 0.1],
]
const commands: readonly OperatorCommand[] = [
  "halt",
  "rollback",
  "resume",
  "resume",
  "maintenance",
  "maintenance",
  "lock",
  "pause",
  "hotfix",
  "rollback-app",
  "configure",
  "scale",
]

/** By this time the first release has served everywhere for long enough to be a reference. */
export const referenceAt: number = 200_000
/** Long enough for a rollout and all steps of its experiments. */
const faultPeriod = 360_000

/** A scenario in which regions are compared with their history. Its seeds are unrelated to those of `generate`. */
export function generateWithHistory(seed: number): Scenario {
  const chance = new Chance(seed)
  const app = planWithHistory(chance)
  const { replicas, managed, calls, longestFault = 0 } = generate(seed)
  const isQuiet = chance.chance("history quiet", 0.1)
  const timeOf = (site: string): number => referenceAt + chance.between(site, 0, faultPeriod)
  const several = <T>(site: string, share: number, max: number, make: (site: string) => T): readonly T[] =>
    !isQuiet && chance.chance(`swarm ${site}`, share)
      ? Array.from({ length: chance.between(`count ${site}`, 1, max) }, (_, i) => make(`${site} ${i}`))
      : []
  const bursts = several("burst", 0.6, 4, (site) => {
    const from = timeOf(site)
    return [from, from + chance.between(`${site} length`, 5_000, 40_000)] as const
  })
  const happenings = [
    ...outagesOf(chance, app),
    ...faults.flatMap(([kind, share]) =>
      several(kind, share, 3, (site): ScenarioEvent => {
        const fault = { ...happeningOf(chance, kind, site, 0), at: timeOf(site) }
        return fault.kind === "kill-switch" ? { ...fault, forMs: 4 * fault.forMs } : fault
      }),
    ),
    ...several("operator", 0.4, 3, (site): ScenarioEvent => {
      const order = chance.pick(`${site} order`, commands)
      return { at: timeOf(site), kind: "operator", order, pick: chance.between(`${site} pick`, 0, 1_000) }
    }),
  ].sort((a, b) => a.at - b.at)
  const last = Math.max(
    ...app.releases.map(({ at }) => at + 5_000),
    ...bursts.map(([, to]) => to + longestFault),
    ...happenings.map((happening) => happening.at + ("forMs" in happening ? happening.forMs : 0)),
  )
  return {
    seed,
    replicas,
    managed,
    apps: [app],
    calls,
    bursts,
    happenings,
    calmFrom: last + 1_000,
    longestFault,
  }
}

function planWithHistory(chance: Chance): AppPlan {
  const second: ReleasePlan = {
    at: referenceAt,
    nature: chance.pick("history nature", natures),
    irreversible: chance.chance("history irreversible", 0.08),
  }
  const third: ReleasePlan = {
    at: referenceAt + chance.between("history third at", 40_000, faultPeriod),
    nature: "good",
    irreversible: false,
  }
  const frozenAt = referenceAt + chance.between("history freeze at", 0, faultPeriod)
  return {
    ...planOf(chance, 0),
    freeze: chance.chance("history freeze", 0.1) ? [frozenAt, frozenAt + 120_000] : undefined,
    history: {
      // Below and above the limit of the metric `error_rate`.
      errorRate: chance.pick("history error rate", [0.1, 0.33]),
      manual: chance.chance("history manual", 0.12)
        ? chance.pick("history action", ["halt", "rollback"] as const)
        : undefined,
    },
    releases: [
      { at: 0, nature: "good", irreversible: false },
      second,
      ...(chance.chance("history third", 0.3) ? [third] : []),
    ],
  }
}

/** One outage, or so many short ones that the limit of experiments is reached. */
function outagesOf(chance: Chance, { releases }: AppPlan): readonly ScenarioEvent[] {
  if (releases[1]?.nature !== "good" && !chance.chance("outage", 0.15)) return []
  const at = referenceAt + chance.between("outage at", -10_000, 180_000)
  return chance.chance("outages", 0.15)
    ? Array.from({ length: 6 }, (_, i) => ({ at: at + i * 150_000, kind: "sick-world", forMs: 70_000 }))
    : [{ at, kind: "sick-world", forMs: chance.between("outage for", 20_000, 400_000) }]
}
