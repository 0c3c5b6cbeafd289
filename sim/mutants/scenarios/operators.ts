import { at, world } from "../../edge-cases.ts"
import type { ReleasePlan } from "../../scenario.ts"
import { author } from "../../source.ts"
import {
  type DirectedScenario,
  planned,
  rollout,
  shareOf,
  submitCommand,
  unusual,
  when,
} from "../directed-scenario.ts"

const good = (moment: number): ReleasePlan => ({ at: moment, nature: "good", irreversible: false })

const failsInBake = planned(world("errors"), { strategy: "blue-green", size: 1 })

/** The usual operator approves at each full second. This gate opens early enough for another command to come first. */
const gated = planned(world("good", [unusual]), { gate: true, releases: [good(0), good(20_000)] })

/** Submits a command as soon as the second release waits for its approval. */
const atTheGate = (
  command: (rollout: number) => Parameters<typeof submitCommand>[1],
  by?: string,
): DirectedScenario => ({
  scenario: gated,
  also: (cluster) => {
    const waits = (): boolean => {
      const { phase } = rollout(cluster, 2) ?? {}
      return phase?.name === "queued" && phase.gate !== undefined
    }
    when(cluster, waits, () => submitCommand(cluster, command(rollout(cluster, 2)?.number ?? 0), by))
  },
})

const reason = "I have looked at it"

/** Worlds in which an operator sends a command or pushes a commit at a critical moment. */
export const operatorScenarios = {
  "a person halts a step": {
    scenario: world("good"),
    also: (cluster) =>
      when(
        cluster,
        () => shareOf(cluster, rollout(cluster, 2)) > 0,
        () => submitCommand(cluster, { type: "halt", rollout: rollout(cluster, 2)?.number ?? 0, reason }),
      ),
  },

  "a lock comes while there is nothing to mirror": {
    scenario: planned(world("good", [unusual]), { mirror: true }),
    also: (cluster) =>
      when(
        cluster,
        () => rollout(cluster, 1, "sandbox")?.phase.name === "verifying",
        () => submitCommand(cluster, { type: "lock", region: undefined, reason }),
      ),
  },

  "its author approves a release": atTheGate(
    (number) => ({ type: "approve", rollout: number, reason, bound: {} }),
    author,
  ),
  "another artifact is approved": atTheGate((number) => ({
    type: "approve",
    rollout: number,
    reason,
    bound: { digest: "sha256:another" },
  })),
  "older evidence is approved at a gate": atTheGate((number) => ({
    type: "approve",
    rollout: number,
    reason,
    bound: { evidence: "old" },
  })),
  "an operator rejects a rollout at the gate": atTheGate((number) => ({
    type: "reject",
    rollout: number,
    reason,
  })),

  "a rollback keeps the configuration while a value is pending": {
    scenario: planned(
      world("good", [
        { at: 55_000, kind: "operator", order: "configure", pick: 1 },
        { at: 55_500, kind: "operator", order: "rollback-keep-config", pick: 0 },
      ]),
      { gate: true },
    ),
  },
  "a rollback names a release that the second gate rejected": {
    scenario: planned(world("good", [{ at: 120_000, kind: "operator", order: "rollback-app", pick: 0 }]), {
      secondRegion: true,
      secondGate: true,
      releases: [good(0), good(30_000), good(70_000)],
    }),
    also: (cluster) =>
      when(
        cluster,
        () => rollout(cluster, 2, "prod2") !== undefined,
        () =>
          submitCommand(cluster, {
            type: "reject",
            rollout: rollout(cluster, 2, "prod2")?.number ?? 0,
            reason,
          }),
      ),
  },

  "older evidence is approved in a hold": {
    scenario: planned(world("good", [{ at: 28_000, kind: "traffic", factor: 0.01, forMs: 40_000 }]), {
      undecided: "approve",
    }),
    also: (cluster) => {
      const needsApproval = (): boolean => {
        const { phase } = rollout(cluster, 2) ?? {}
        return phase?.name === "holding" && phase.hold.proposal !== undefined
      }
      when(cluster, needsApproval, () =>
        submitCommand(cluster, {
          type: "approve",
          rollout: rollout(cluster, 2)?.number ?? 0,
          reason,
          bound: { evidence: "old" },
        }),
      )
    },
  },

  "a person takes a success back": {
    scenario: world("good", [unusual]),
    also: (cluster) =>
      at(cluster, 55_000, () =>
        submitCommand(cluster, { type: "rollback", rollout: rollout(cluster, 2)?.number ?? 0, reason }),
      ),
  },

  "a success is taken back while the next region waits": {
    scenario: planned(world("good", [{ at: 44_000, kind: "kill-switch", forMs: 16_000 }]), {
      secondRegion: true,
    }),
    also: (cluster) =>
      when(
        cluster,
        () => rollout(cluster, 2)?.phase.name === "succeeded",
        () => submitCommand(cluster, { type: "rollback", rollout: rollout(cluster, 2)?.number ?? 0, reason }),
        200,
      ),
  },

  "a rollout is rolled back after its predecessor has failed in the next region": {
    scenario: planned(world("good", [unusual]), {
      strategy: "blue-green",
      secondRegion: true,
      releases: [good(0), good(30_000), good(60_000)],
    }),
    also: (cluster) => {
      const bakes = (): boolean => rollout(cluster, 3)?.phase.name === "baking"
      const rollBack = (nth: number, region: string) => (): void =>
        submitCommand(
          cluster,
          { type: "rollback", rollout: rollout(cluster, nth, region)?.number ?? 0, reason },
          region,
        )
      when(cluster, bakes, rollBack(2, "prod2"))
      when(cluster, bakes, rollBack(3, "prod"), 500)
    },
  },

  "five applications fail during their bake": {
    scenario: {
      ...failsInBake,
      apps: ["papi", "mami", "nuki", "lilo", "suse"].flatMap((name) => planned(failsInBake, { name }).apps),
    },
  },

  "three commits come at once": {
    scenario: planned(world("good"), { releases: [good(0), good(15_000), good(15_001), good(15_002)] }),
  },
  "a newer release comes while one is under way": {
    scenario: planned(world("good"), { releases: [good(0), good(15_000), good(19_000)] }),
  },
} satisfies Readonly<Record<string, DirectedScenario>>
