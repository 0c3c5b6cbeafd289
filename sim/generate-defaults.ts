import { withAdvisedOperator } from "./advised-operator.ts"
import { dataStoryOf } from "./data-stories.ts"
import { generateWithHistory, referenceAt } from "./generate-history.ts"
import { Chance } from "./random.ts"
import type { AppPlan, Nature, ReleasePlan, Scenario, ScenarioEvent, Story, Trait } from "./scenario.ts"

/** Longer than a rollout whose windows end early. */
const rolloutTime = 300_000

const release = (nature: Nature, after = 0): ReleasePlan => ({
  at: referenceAt + after,
  nature,
  irreversible: false,
})
const lateErrors = (after: number): ScenarioEvent => ({
  at: referenceAt + after,
  kind: "late-errors",
  forMs: 150_000,
})

export const stories = {
  release: (nature: Nature): Story => ({ releases: [release(nature)], happenings: [] }),
  /** The owner has marked the commit's files as irreversible. */
  irreversible: (nature: Nature): Story => ({
    releases: [{ ...release(nature), irreversible: true }],
    happenings: [],
  }),
  lateErrors: (): Story => ({ releases: [release("good")], happenings: [lateErrors(rolloutTime)] }),
  /** A client keeps sending the key that a rotation has revoked. */
  rotation: (): Story => ({
    releases: [],
    happenings: [
      { at: 60_000, kind: "operator", order: "rotate-secret", pick: 1 },
      { at: referenceAt + rolloutTime / 2, kind: "operator", order: "rotate-secret", pick: 2 },
      lateErrors(1.5 * rolloutTime),
    ],
  }),
  /** A hotfix reaches production only with the next commit. */
  carriedHotfix: (): Story => ({
    releases: [release("unbuildable"), release("good", 30_000)],
    happenings: [
      { at: referenceAt + 15_000, kind: "operator", order: "hotfix", pick: 1 },
      lateErrors(rolloutTime + 30_000),
    ],
  }),
  /** The baseline keeps failing its health checks, also on new instances, while it serves every request. */
  failingProbes: (nature: Nature): Story => ({
    releases: [release(nature)],
    happenings: Array.from({ length: 30 }, (_, i) => ({
      at: referenceAt - 20_000 + i * 4_000,
      kind: "instance-probes",
      forMs: 5_000,
    })),
  }),
} as const

const natures: readonly Nature[] = [
  "good",
  "good",
  "broken-page",
  "errors",
  "fails-late",
  "harms-with-traffic",
  "crashes",
  "crashes-later",
  "crashes-later",
]

/** A scenario with the file that `init` writes: a story, and the faults of the same seed's world with history. */
export function generateWithDefaults(seed: number): Scenario {
  const chance = new Chance(seed)
  const faulty = generateWithHistory(seed)
  const story =
    dataStoryOf(seed, chance) ??
    chance.pick("story", Object.values(stories))(chance.pick("story nature", natures))
  const hangs = Array.from(
    { length: chance.chance("swarm hang", 0.25) ? chance.between("count hang", 1, 4) : 0 },
    (_, i): ScenarioEvent => ({
      at: referenceAt + chance.between(`hang ${i} at`, -60_000, rolloutTime),
      kind: "instance-hang",
      pick: chance.between(`hang ${i} pick`, 0, 1_000),
    }),
  )
  const { apps, happenings, calmFrom } = defaultWorld(
    { ...story, happenings: [...story.happenings, ...hangs, ...faulty.happenings] },
    projectOf(chance, story),
  )
  // An agent cannot copy the data of instances that run on a platform.
  const managed = faulty.managed && !apps[0]?.init?.traits.includes("copies")
  const scenario = { ...faulty, managed, apps, happenings, calmFrom: Math.max(calmFrom, faulty.calmFrom) }
  // A fix would replace the release before the clients of its story return.
  const mayBeFixed = story.init?.clientsReturnAt === undefined
  return mayBeFixed && chance.chance("follows advice", 0.3) ? withAdvisedOperator(scenario) : scenario
}

/** A project that has what the story needs, and other traits by chance. */
function projectOf(chance: Chance, { init }: Story): Partial<AppPlan> {
  const has = (what: string, share: number): boolean => chance.chance(`project ${what}`, share)
  const some = (share: number, ...traits: readonly Trait[]): readonly Trait[] =>
    has(traits.join(), share) ? traits : []
  if (!init && has("static", 0.1)) return { init: { traits: ["static", "builds"], requestsPerSecond: 20 } }
  const needsHttp = init?.clientsReturnAt !== undefined || init?.traits?.includes("explores")
  const isWorker = !needsHttp && has("worker", 0.04)
  const own: readonly Trait[] = isWorker
    ? ["worker"]
    : [
        ...some(0.7, chance.pick("project exploration", ["explores", "explores-with-database"] as const)),
        ...some(0.2, "tests"),
        ...some(0.3, "needs-settings"),
        ...some(0.1, "forwards-paths"),
      ]
  const migrates: readonly Trait[] = has("migrates", 0.5) ? ["migrates", ...some(0.6, "copies")] : []
  return {
    ...(has("singleton", 0.15) && { strategy: "recreate", size: 1 }),
    sandbox: !isWorker && has("sandbox", 0.8),
    gate: has("gate", 0.15),
    secondRegion: has("second region", 0.1),
    procfile: has("processes", 0.25),
    init: {
      requestsPerSecond: isWorker ? 0 : chance.pick("users", [0, 1.5, 20, 20]),
      hasSchedule: has("schedule", 0.25),
      isPersistent: has("persistent", 0.6),
      ...init,
      traits: [
        ...new Set([
          ...(init?.traits ?? []),
          ...migrates,
          ...own,
          ...some(0.85, "builds"),
          ...some(0.1, "image"),
          ...some(0.15, "declares-services"),
        ]),
      ],
    },
  }
}

/** A story without any other fault. */
export function defaultWorld({ releases, happenings, init }: Story, plan: Partial<AppPlan> = {}): Scenario {
  const app: AppPlan = {
    name: "papi",
    strategy: "one-at-a-time",
    size: 2,
    gate: false,
    mirror: false,
    secondRegion: false,
    freeze: undefined,
    history: { errorRate: 0.33 },
    init: { traits: [], requestsPerSecond: 20, ...init },
    releases: [{ at: 0, nature: "good", irreversible: false }, ...releases],
    ...plan,
  }
  const ends = [...releases, ...happenings].map((one) => one.at + ("forMs" in one ? one.forMs : 0))
  return {
    seed: 7,
    replicas: 1,
    apps: [app],
    calls: {},
    bursts: [],
    happenings: happenings.toSorted((a, b) => a.at - b.at),
    calmFrom: Math.max(...ends) + 10_000,
  }
}
