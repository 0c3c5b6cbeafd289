import { parse, stringify } from "yaml"
import { type Described, pipelineFile } from "../src/tools/init/pipeline-file.ts"
import type { AppPlan, InitPlan, Trait } from "./scenario.ts"

export const releaseCommand = "migrate"

/** One in the short form, and one with its own variable. */
export const declarable: Described["services"] = [
  { name: "postgresql", variables: [{ name: "DB_URL", part: "url" }] },
  { name: "redis", variables: [{ name: "REDIS_URL", part: "url" }] },
]

/** The facts that `init` finds in a project with each trait. */
const findings: Readonly<Record<Trait, Partial<Described>>> = {
  migrates: { release: releaseCommand },
  copies: { copiesData: true, data: ["data"] },
  explores: { explore: { services: [], env: {} } },
  "explores-with-database": {
    explore: { services: ["postgresql"], env: { DATABASE_URL: "{{postgresql}}" } },
  },
  "declares-services": { services: declarable },
  builds: { root: "..", build: [{ run: "npm ci" }], buildEnv: { CI: "1" }, buildConfig: ["LEVEL"] },
  tests: { test: "node test.js", browser: true },
  "needs-settings": {
    env: { NODE_ENV: "production" },
    health: "/",
    healthHost: "shop.example",
    writable: ["tmp"],
    drift: "report",
    readsForwardedFor: true,
  },
  image: { start: { dockerfile: "Dockerfile", context: "web", target: "app" }, dataFiles: ["/app/shop.db"] },
  "forwards-paths": {
    paths: [
      { prefix: "/api", strip: true, file: "vite.config.js" },
      { prefix: "/files", strip: false, file: "vite.config.js" },
    ],
  },
  static: { start: { static: "dist" } },
  worker: { worker: { isSingleton: false } },
}

/** The file that `init` writes for a plan's project, with the additions of its owner. */
export function initFile(plan: AppPlan, { traits, hasSchedule }: InitPlan, notify: unknown): string {
  const file = parse(pipelineFile(projectOf(plan, traits)))
  const production = { ...file.regions.pop(), name: "prod", ...(plan.gate && { gate: "button" }) }
  const first = { ...production, traffic: "production" }
  const second = {
    ...first,
    name: "prod2",
    listen: first.listen && 8103,
    host: first.host && `eu.${first.host}`,
  }
  file.regions.push(...(plan.secondRegion ? [first, second] : [production]))
  if (hasSchedule) file.processes = { ...file.processes, report: { start: "report", schedule: "* * * * *" } }
  if (plan.releases.some(({ irreversible }) => irreversible))
    file.rollback = { irreversible: ["db/migrate/**"] }
  return stringify({ ...file, notify })
}

function projectOf({ name, strategy, sandbox, procfile }: AppPlan, traits: readonly Trait[]): Described {
  const isSingleton = strategy === "recreate"
  const plain: Described = {
    app: name,
    start: "node server.js",
    env: {},
    health: undefined,
    test: undefined,
    config: "env",
    keepFor: "1h",
    ports: [8101, 8102],
    ...(traits.includes("forwards-paths") && { host: `${name}.example` }),
    ...(isSingleton && { singleton: { scope: "region", because: "it locks its data" } }),
    ...(procfile && {
      processes: [
        { name: "worker", start: "worker", isSingleton: false },
        { name: "clock", start: "clock", isSingleton: true },
      ],
    }),
  }
  const fixed = sandbox === false && { services: [{ name: "postgresql", variables: [], isFixed: true }] }
  const project: Described = Object.assign(plain, ...traits.map((trait) => findings[trait]), fixed)
  return project.worker ? { ...project, worker: { isSingleton } } : project
}
