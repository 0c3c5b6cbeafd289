import type { ComparePolicy, Policy, RegionPolicy } from "../src/core/model/policy.ts"
import { comparedWith, papiPolicy, regionOf } from "../src/testing/core-world.ts"
import { metricOf } from "../src/testing/metric.ts"
import type { AppPlan } from "./scenario.ts"

/** A secret that must not appear in any event, log line or notification. */
export const secretCanary = "canary-5ec7e7"

/** The wall-clock time at the start of a run. */
export const epoch = 1_700_000_000_000

/** The policy that immunity.yaml would give for a plan, with windows short enough for many simulations. */
export function policyOf(plan: AppPlan): Policy {
  const sandbox = region("sandbox", plan, {
    strategy: "blue-green",
    size: 1,
    mirror: plan.mirror ? { from: "prod", sample: 1, timeout: 1_000 } : undefined,
    compare: plan.mirror ? compare("prod") : undefined,
  })
  const holdback = plan.size > 1 && !["blue-green", "recreate"].includes(plan.strategy) ? true : undefined
  const gate = { expires: 3_600_000, notAuthor: true }
  const prod = region("prod", plan, {
    production: true,
    gate: plan.gate ? gate : undefined,
    compare: compare("previous", plan),
    bake: 8_000,
    holdback,
    ...(plan.history && withHistory(plan)),
  })
  const next = region("prod2", plan, {
    production: true,
    gate: plan.secondGate ? gate : undefined,
    compare: compare("previous", plan),
    bake: 4_000,
    ...(plan.history && withHistory(plan)),
  })
  return papiPolicy({
    app: plan.name,
    regions: [...(plan.sandbox === false ? [] : [sandbox]), prod, ...(plan.secondRegion ? [next] : [])],
    metrics: [
      metricOf("error_rate", "error-proportion", { ...watched, tolerateDelta: 0.02, max: 0.2 }),
      metricOf("crashes", "events", { ...watched, source: { type: "agent" } }),
    ],
    freeze: plan.freeze
      ? [
          {
            name: "quarter's end",
            when: "now and then",
            zone: "Europe/Berlin",
            spans: [{ from: epoch + plan.freeze[0], until: epoch + plan.freeze[1] }],
          },
        ]
      : [],
    ...(plan.rehearsals
      ? { failures: { every: plan.rehearsals.failures }, drill: { every: plan.rehearsals.drill } }
      : {}),
    ...(plan.procfile ? procfile : {}),
    ...(plan.history && historyPolicy(plan)),
    notify: [
      {
        webhook: `https://hooks.example/${secretCanary}`,
        on: ["gate", "halt", "rollback", "lock", "hold", "success"],
      },
    ],
  })
}

/** The history is sampled every 10 s, so a rollout has to last for several samples. */
const withHistory = (plan: AppPlan): Partial<RegionPolicy> => ({
  compare: { ...compare("previous", plan), for: 30_000 },
  bake: 30_000,
  watch: plan.history?.watch ?? 15 * 60_000,
})

const historyPolicy = ({ history, releases }: AppPlan): Partial<Policy> => ({
  signals: { enabled: [], history: true, accept: [] },
  autonomy: {
    advance: "auto",
    halt: history?.manual === "halt" ? "manual" : "auto",
    rollback: history?.manual === "rollback" ? "manual" : "auto",
    regions: {},
  },
  ...(releases.some(({ nature }) => nature === "harmful-migration") && { releaseCommand }),
})

const releaseCommand = { command: "migrate", timeout: 60_000 } as const

const procfile: Partial<Policy> = {
  releaseCommand,
  processes: [
    { name: "worker", start: "worker", size: 1 },
    { name: "clock", start: "clock", size: 1, recreate: true },
  ],
  keepFor: 20_000,
}

const watched = { critical: true, tolerateRatio: 0.2 } as const

const compare = (to: string, { undecided }: Partial<AppPlan> = {}): ComparePolicy => ({
  ...comparedWith(to),
  undecided,
  for: 6_000,
  extensions: 3,
  noDataTimeout: 20_000,
})

const region = (name: string, { size, strategy }: AppPlan, more: Partial<RegionPolicy>): RegionPolicy =>
  regionOf(name, {
    size,
    strategy,
    weights: strategy === "canary" ? [0.1, 0.5, 1] : [],
    deadline: 60_000,
    ...more,
  })
