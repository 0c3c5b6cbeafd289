import { at, world } from "../../edge-cases.ts"
import type { AppPlan, Scenario } from "../../scenario.ts"
import {
  type DirectedScenario,
  endInstances,
  planned,
  rollout,
  running,
  shareOf,
  stablePool,
  submitCommand,
  unusual,
  when,
} from "../directed-scenario.ts"

const reason = "it does not look right"

/** Some instances of the old pool end just when a person rolls the second release back. */
const oldOnesEnd = (size: number, ending: number): DirectedScenario => ({
  scenario: planned(world("errors", [unusual]), { size }),
  variations: [-30, -20, -10, 0, 5, 10, 20],
  also: (cluster, offset) => {
    const second = () => rollout(cluster, 2)
    const shared = (): boolean => shareOf(cluster, second()) > 0
    when(
      cluster,
      shared,
      () => endInstances(cluster, running(cluster, stablePool(cluster)).slice(0, ending)),
      1_300 + offset,
    )
    const back = () => submitCommand(cluster, { type: "rollback", rollout: second()?.number ?? 0, reason })
    when(cluster, shared, back, 1_300)
  },
})

/** Rollbacks of papi in two regions at once, then of mami, then of suse. */
function threeApplications(): Scenario {
  // No instance exists at this time: the event only tells the checks that instances may crash.
  const { apps, ...more } = world("good", [{ at: 1, kind: "instance-crash", pick: 0 }])
  const [papi] = apps
  if (!papi) throw new Error("there is no application")
  const bad = (name: string, from: number): AppPlan => ({
    ...papi,
    name,
    releases: [
      { at: 0, nature: "good", irreversible: false },
      { at: from, nature: "errors", irreversible: false },
    ],
  })
  return {
    ...more,
    apps: [{ ...papi, secondRegion: true }, bad("mami", 70_000), bad("suse", 85_000)],
    calmFrom: 130_000,
  }
}

/** Worlds in which instances end, are lost, fail their probes or cannot be observed at a critical moment. */
export const instanceScenarios = {
  "all that serve fail their probes": {
    scenario: world("good", [unusual]),
    also: (cluster) =>
      at(cluster, 53_000, () => {
        for (const instance of running(cluster, stablePool(cluster)))
          instance.unreadyUntil = cluster.timeline.now + 12_000
      }),
  },

  "all of the old pool end while a release goes back": oldOnesEnd(2, 2),
  "two of three old ones end while a release goes back": oldOnesEnd(3, 2),

  "one of three ends while it is tested": {
    scenario: planned(world("good", [unusual]), { size: 3, strategy: "blue-green" }),
    variations: [1_900, 2_000, 2_100, 2_150, 2_200],
    also: (cluster, later) =>
      when(
        cluster,
        () => rollout(cluster, 2)?.phase.name === "verifying",
        () => endInstances(cluster, running(cluster, rollout(cluster, 2)).slice(0, 1)),
        later,
      ),
  },

  "the probes fail when a bake ends": {
    scenario: planned(world("good", [unusual]), { size: 1 }),
    variations: [7_000, 7_500, 8_000, 8_500, 9_000, 9_500, 10_000],
    also: (cluster, later) =>
      when(
        cluster,
        () => rollout(cluster, 2)?.phase.name === "baking",
        () => {
          for (const instance of running(cluster, rollout(cluster, 2)))
            instance.unreadyUntil = cluster.timeline.now + 4_000
        },
        later,
      ),
  },

  "what was started is lost before anybody saw it": {
    scenario: world("good", [unusual]),
    also: (cluster) => {
      const starting = () =>
        running(cluster, stablePool(cluster)).find(({ readyAt }) => readyAt > cluster.timeline.now)
      at(cluster, 53_000, () => {
        endInstances(cluster, running(cluster, stablePool(cluster)).slice(0, 1))
        when(
          cluster,
          () => starting() !== undefined,
          () => cluster.server.forget(starting()?.spec.id ?? ""),
        )
      })
    },
  },

  "the router cannot be read for long": {
    scenario: world("good", [{ at: 29_000, kind: "metrics", lie: "blind", forMs: 45_000 }]),
  },
  "the router cannot be read when a step begins": {
    scenario: world("good", [{ at: 28_500, kind: "metrics", lie: "blind", forMs: 3_000 }]),
  },
  "a bad release runs beside a good one": { scenario: world("errors") },

  "the baseline recovers from a mild shared outage before the canary": {
    scenario: world("good", [unusual]),
    variations: [12_000, 15_000],
    also: (cluster, forMs) => {
      const { server, timeline } = cluster
      const shared = (): boolean => shareOf(cluster, rollout(cluster, 2)) > 0
      const fail = (baseline: number, canary: number) => (): void => {
        server.traffic.advance(timeline.now)
        server.traffic.errorRates.set(`r${rollout(cluster, 1)?.number}`, baseline)
        server.traffic.errorRates.set(`r${rollout(cluster, 2)?.number}`, canary)
      }
      when(cluster, shared, fail(0.21, 0.26), 100)
      when(cluster, shared, fail(0.17, 0.25), forMs)
      when(cluster, shared, fail(0, 0), forMs + 4_000)
    },
  },

  "one application goes back in two regions, two more in one": {
    scenario: threeApplications(),
    also: (cluster) => {
      const fails = (): void => {
        const there = rollout(cluster, 2, "prod2")
        const { name } = there?.phase ?? {}
        if (name === "shifting" || name === "baking")
          endInstances(
            cluster,
            running(cluster, there).filter(({ readyAt }) => readyAt + 500 < cluster.timeline.now),
          )
        if (cluster.timeline.now < 120_000) at(cluster, cluster.timeline.now + 400, fails)
      }
      at(cluster, 40_000, fails)
    },
  },
} satisfies Readonly<Record<string, DirectedScenario>>
