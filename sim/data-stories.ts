import { happeningOf } from "./generate.ts"
import { referenceAt } from "./generate-history.ts"
import type { Moment } from "./moments.ts"
import type { Chance } from "./random.ts"
import type {
  Fate,
  FatedKind,
  InitPlan,
  Migration,
  Nature,
  OperatorCommand,
  ReleasePlan,
  ScenarioEvent,
  Story,
} from "./scenario.ts"

/** The time of a further commit whose moment has not come. */
const lastPushAt = referenceAt + 480_000

const withCopy: Pick<InitPlan, "traits"> = { traits: ["migrates", "copies"] }

const commit = (nature: Nature, migration: Migration | "none", at: number = referenceAt): ReleasePlan => ({
  ...{ at, nature, ...(migration !== "none" && { migration }) },
  irreversible: false,
})

/** An operator's command, `after` milliseconds after the first such moment. */
export const orderAt = (moment: Moment, order: OperatorCommand, after = 0, pick = 1): ScenarioEvent => ({
  ...{ at: referenceAt, kind: "operator", order, pick },
  when: { moment, after },
})

/** Stories about findings, snapshots and rare endpoints, without faults and without ill-timed commands. */
export const dataStories = {
  migration: (migration: Migration, fates: InitPlan["fates"] = {}): Story => ({
    releases: [commit("good", migration)],
    happenings: [],
    init: { ...withCopy, fates },
  }),
  exploration: (): Story => ({
    releases: [commit("loses-input", "compatible")],
    happenings: [],
    init: { traits: ["explores"] },
  }),
  restore: (check: readonly Fate[], restore: readonly Fate[]): Story => ({
    releases: [commit("good", "unknown")],
    happenings: [orderAt("migrated", "restore-in-place", 2_000)],
    init: { ...withCopy, fates: { "restore-check": check, "restore-snapshot": restore } },
  }),
  /** The clients return `after` milliseconds after the push. */
  brokenEndpoint: (migration: Migration | "none", after: number): Story => ({
    releases: [commit("broken-endpoint", migration)],
    happenings: [{ at: referenceAt + after + 120_000, kind: "push" }],
    init: { ...withCopy, clientsReturnAt: referenceAt + after },
  }),
} as const

const queueMoments: readonly Moment[] = [
  "exploring",
  "copying",
  "copying",
  "halted",
  "halted",
  "halted",
  "migrating",
]
const restoreMoments: readonly Moment[] = [
  "migrated",
  "checking",
  "stopping",
  "writing",
  "restarting",
  "restored",
  "uncertain",
]

const commonOrders: readonly OperatorCommand[] = [
  "rotate-secret",
  "rotate-database-secret",
  "rollback",
  "rollback-app",
  "halt",
  "retry",
  "deploy",
  "hotfix",
  "pause",
  "maintenance",
  "restore-in-place",
  "restore-beside",
]
const queueOrders: readonly OperatorCommand[] = [
  "accept",
  "accept",
  "accept-one",
  "accept-untried",
  "rotate-secret",
  "rotate-database-secret",
]
const restoreOrders: readonly OperatorCommand[] = [
  "undo-restore",
  "end-maintenance",
  "serve-as-it-is",
  "run",
  "unlock",
  "unlock",
  "scale",
  "rollback-to",
]
const faults: readonly ScenarioEvent["kind"][] = [
  "crash",
  "pause",
  "partition",
  "kill-switch",
  "store",
  "router-unreachable",
  "instance-crash",
]

const copyFates: readonly Fate[] = ["failed", "failed", "partial", "interrupted", "slow"]
const faultyFates: Readonly<Record<FatedKind, readonly Fate[]>> = {
  explore: ["failed", "interrupted", "slow"],
  "migration-trial": copyFates,
  snapshot: copyFates,
  "restore-check": ["failed", "interrupted"],
  "restore-snapshot": [
    "unchanged",
    "unknown",
    "partial",
    "failed",
    "interrupted",
    "interrupted-after-commit",
  ],
}

/** Consecutive seeds take these in turn, so that a few of them meet every outcome. Gaps are for other stories. */
const turns: readonly (((chance: Chance, round: number) => Story) | undefined)[] = [
  (chance) => inQueue(chance, dataStories.migration("destructive"), "rotate-secret"),
  (chance) => withSchedule(restoring(chance, [], [])),
  (chance, round) => diverting(chance, round, 0),
  (chance) => restoring(chance, [], ["unknown"]),
  undefined,
  (chance) => inQueue(chance, dataStories.exploration(), "accept"),
  (chance) => restoring(chance, ["failed"], ["unchanged"]),
  (chance) =>
    inQueue(
      chance,
      dataStories.migration("unknown", {
        "migration-trial": [chance.pick("untried", ["failed", "partial"] as const)],
        snapshot: ["failed"],
      }),
      "accept",
    ),
  (chance) => restoring(chance, [], ["partial"]),
  undefined,
  (chance, round) => diverting(chance, round, 330_000),
  (chance) =>
    inQueue(
      chance,
      dataStories.migration(
        chance.pick("finding", ["destructive", "breaking", "locking", "failing"] as const),
      ),
      "rotate-database-secret",
    ),
  (chance) =>
    restoring(
      chance,
      [],
      ["interrupted-after-commit", chance.pick("repeated", ["normal", "unchanged"] as const)],
    ),
  (chance) => inQueue(chance, dataStories.migration("destructive"), "accept"),
  undefined,
]

/** A job without a result takes hours of virtual time, so only one seed in this many has one. */
const silentEvery = 31
const silentKinds: readonly FatedKind[] = [
  "restore-snapshot",
  "migration-trial",
  "restore-check",
  "snapshot",
  "explore",
]

/** The story of a seed, with failing jobs and ill-timed events; undefined if the seed has another kind of story. */
export function dataStoryOf(seed: number, chance: Chance): Story | undefined {
  const silent =
    seed % silentEvery === 0 ? silentKinds[(seed / silentEvery - 1) % silentKinds.length] : undefined
  const story = silent
    ? restoring(chance, [], [])
    : turns[seed % turns.length]?.(chance, Math.floor(seed / turns.length))
  if (!story) return undefined
  const fates = Object.entries(faultyFates).map(([kind, faulty]) => {
    const planned = kind === silent ? ["silent"] : (story.init?.fates?.[kind as FatedKind] ?? [])
    const share = chance.pick(`swarm fates ${kind}`, [0, 0, 0.3, 0.6])
    const further = Array.from({ length: 4 }, () =>
      chance.chance(`has fate ${kind}`, share) ? chance.pick(`fate ${kind}`, faulty) : "normal",
    )
    return [kind, [...planned, ...further]]
  })
  return { ...story, init: { ...story.init, fates: Object.fromEntries(fates) } }
}

function inQueue(chance: Chance, story: Story, order: OperatorCommand): Story {
  const decision = orderAt("halted", order, chance.between("decision after", 0, 30_000))
  const restore = orderAt("migrated", chance.pick("restore", ["restore-beside", "restore-in-place"] as const))
  const happenings = [decision, ...(chance.chance("restores", 0.4) ? [restore] : [])]
  return disturbed(chance, { ...story, happenings }, queueMoments, queueOrders)
}

function restoring(chance: Chance, check: readonly Fate[], restore: readonly Fate[]): Story {
  const story = dataStories.restore(check, restore)
  const again = chance.pick("again", [
    "restore-in-place",
    "restore-in-place",
    "undo-restore",
    "restore-beside",
  ] as const)
  const happenings = [
    ...story.happenings,
    orderAt("restored", again, chance.between("again after", 0, 40_000)),
  ]
  return disturbed(chance, { ...story, happenings }, restoreMoments, restoreOrders)
}

const withSchedule = (story: Story): Story => ({ ...story, init: { ...story.init, hasSchedule: true } })

/** The migrations take turns, because an unknown one forbids a diversion after the rollout. */
function diverting(chance: Chance, round: number, after: number): Story {
  const migration = (["compatible", "none", "unknown"] as const)[round % 3] ?? "none"
  return disturbed(
    chance,
    dataStories.brokenEndpoint(migration, after),
    ["diverting", "migrated"],
    ["resume"],
  )
}

/** Adds commands, faults and a further commit at the given moments. */
function disturbed(
  chance: Chance,
  story: Story,
  moments: readonly Moment[],
  orders: readonly OperatorCommand[],
): Story {
  const timed = (event: ScenarioEvent): ScenarioEvent => ({
    ...event,
    at: referenceAt,
    when: {
      moment: chance.pick("moment", moments),
      after: chance.between("after", 0, chance.pick("within", [500, 5_000, 60_000])),
    },
  })
  const commands = Array.from({ length: chance.between("count orders", 0, 5) }, () => {
    const order = chance.pick("order", chance.chance("common order", 0.5) ? commonOrders : orders)
    return timed({ at: 0, kind: "operator", order, pick: chance.between("order pick", 0, 1_000) })
  })
  const timedFaults = Array.from({ length: chance.pick("count timed faults", [0, 0, 1, 2]) }, (_, i) =>
    timed(happeningOf(chance, chance.pick("timed fault", faults), `timed fault ${i}`, 0)),
  )
  const next: ReleasePlan = {
    ...commit(
      "good",
      chance.pick("next migration", ["none", "compatible", "unknown", "destructive"] as const),
      lastPushAt,
    ),
    revertsMigration: chance.chance("next reverts", 0.5),
  }
  const hasNext = chance.chance("next commit", 0.4)
  return {
    ...story,
    releases: [...story.releases, ...(hasNext ? [next] : [])],
    happenings: [
      ...story.happenings,
      ...commands,
      ...timedFaults,
      ...(hasNext ? [timed({ at: 0, kind: "push" })] : []),
    ],
  }
}
