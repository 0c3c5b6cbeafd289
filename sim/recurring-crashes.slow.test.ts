import { expect, it } from "vitest"
import type { Cluster } from "./cluster.ts"
import { runScenario } from "./edge-cases.ts"
import { defaultWorld, stories } from "./generate-defaults.ts"
import { rollout, stablePool } from "./mutants/directed-scenario.ts"
import type { AppPlan, Nature, Trait } from "./scenario.ts"

const projects: Readonly<Record<string, Partial<AppPlan> & { nature: Nature; traits?: Trait[] }>> = {
  "a web process": { nature: "crashes-later" },
  "a worker beside it": { nature: "worker-crashes-later", procfile: true },
  "a web container": { nature: "crashes-later", traits: ["image"] },
  "a worker container": { nature: "worker-crashes-later", procfile: true, traits: ["image"] },
  "a single instance": { nature: "crashes-later", strategy: "recreate", size: 1 },
  "an application that is only a worker": { nature: "crashes-later", traits: ["worker"], sandbox: false },
}

const cases = Object.entries(projects).flatMap(([name, project]) =>
  (project.traits?.includes("worker") ? [0] : [0, 2, 20]).flatMap((requestsPerSecond) =>
    [2, 10].map((minutes) => ({ name, project, requestsPerSecond, minutes })),
  ),
)

/** The time from the first healthy instance of a pool until its release was quarantined. */
function timeUntilQuarantine({ store }: Cluster, pool: number | undefined): number {
  const events = store.streams.get("papi") ?? []
  const ready = events.find(
    ({ event }) => event.type === "instance-ready" && event.instance.includes(`-prod-r${pool}-`),
  )
  const end = events.find(({ event }) => event.type === "quarantined" && event.rollout === pool)
  return (end?.at ?? Number.POSITIVE_INFINITY) - (ready?.at ?? 0)
}

it.for(cases)(
  "with init's file and $requestsPerSecond requests a second, $name that crashes every $minutes minutes is rolled back",
  async ({ project: { nature, traits = [], ...plan }, requestsPerSecond, minutes }) => {
    const crashesAfter = minutes * 60_000
    const { cluster, happened } = await runScenario(
      defaultWorld(stories.release(nature), {
        ...plan,
        history: { errorRate: 0.33, crashesAfter },
        init: { traits, requestsPerSecond },
      }),
    )
    expect(stablePool(cluster)?.release).toBe(rollout(cluster, 1)?.release)
    expect(happened("locked")).toBe(1)
    // Workers start with the release's traffic, and restarts take a few seconds.
    expect(timeUntilQuarantine(cluster, rollout(cluster, 2)?.number)).toBeLessThan(3.5 * crashesAfter)
  },
)
