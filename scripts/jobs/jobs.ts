import { globSync } from "node:fs"
import { faults } from "../../test/faults/campaign/list.ts"
import { releasedCommits } from "../../test/golden/exchanges/recordings.ts"
import { suites } from "../suites.ts"
import { assumedSeconds, type Durations, readDurations } from "./durations.ts"
import type { Demands, Job } from "./job.ts"

const upgrade = "test/upgrade/upgrade.suite.test.ts"
const campaign = "test/faults/campaign/main.ts"
const eachFault = faults.map(({ id }) => `--only ${id}`)

/** The fixed part of CI. */
const always = [
  "npm test",
  "test/first-server/journey.suite.test.ts",
  `${upgrade} --from ${releasedCommits.at(-1)}`,
]

const never = [
  // It needs definitions from other projects, which no package provides.
  "test/analyze/crds.suite.test.ts",
  // The full campaign takes hours. CI runs each fault with fewer repetitions.
  ...eachFault.map((flags) => `${campaign} ${flags}`),
]

const parts = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => `--part ${index + 1}/${count}`)

/** The flags of each job of a file that has several. Divide independent cases that take over 15 minutes together. */
const divided: Readonly<Record<string, readonly string[]>> = {
  [upgrade]: releasedCommits.map((commit) => `--from ${commit}`),
  [campaign]: eachFault.flatMap((flags) => [flags, `--quick ${flags}`]),
  "test/install/install.suite.test.ts": ["--source tarball", "--source git"],
  "test/apps/apps.suite.test.ts": parts(5),
  "test/apps/ordinary.suite.test.ts": parts(5),
  "test/frontends/frontends.suite.test.ts": parts(2),
  "test/migrations/migrations.suite.test.ts": parts(3),
  "test/kubernetes/demo.suite.test.ts": parts(3),
  "test/replay/replay.suite.test.ts": parts(6),
  "test/e2e/services.system.test.ts": parts(2),
  "test/compose/kills.system.test.ts": parts(3),
  "test/compose/shapes.suite.test.ts": parts(8),
}

/** By file, by suite, or by the end of a file's name. Any other job occupies one worker. */
const demands: Readonly<Record<string, Demands>> = {
  browser: { workers: 1, usesBrowser: true },
  system: { workers: 1, addsInterfaces: true },
  install: { workers: 1, usesBrowser: true },
  guide: { workers: 1, usesBrowser: true },
  dashboard: { workers: 1, usesBrowser: true },
  frontends: { workers: 2, usesBrowser: true },
  // Beside its 300 requests a second, an exploration takes two minutes of one core.
  demo: { workers: 2, usesBrowser: true, addsInterfaces: true },
  apps: { workers: 2, usesBrowser: true, addsInterfaces: true },
  // Its users repeat an action that a new interface has aborted.
  "test/apps/ordinary.suite.test.ts": { workers: 2, addsInterfaces: true },
  "first-server": { workers: 2, addsInterfaces: true },
  hosts: { workers: 1, addsInterfaces: true },
  image: { workers: 1, addsInterfaces: true },
  release: { workers: 1, addsInterfaces: true },
  // Its users send 500 requests a second without waiting, which half a core cannot serve.
  faults: { workers: 2, addsInterfaces: true },
  // Rails serves 20 requests a second on one thread, and falls behind if it shares half a core with a large insert.
  migrations: { workers: 2 },
  // It compares the latencies of 27 services under load.
  "test/analyze/otel.suite.test.ts": { workers: 2 },
  kubernetes: { workers: 2, addsInterfaces: true, exclusive: "kube-proxy's rules" },
  "keep-alive": { workers: 2 },
  enumerate: { workers: 2 },
  mutants: { workers: 2 },
}

/** Every test of this checkout, as jobs. */
export function allJobs(durations: Durations = readDurations()): readonly Job[] {
  const described = (name: string, file: string) =>
    ({
      name,
      file,
      inCi: always.includes(name) ? "always" : never.includes(name) ? "never" : "in-turn",
      seconds: durations[name] ?? assumedSeconds(file),
    }) as const

  const jobsOf = (file: string, group: string, runner: readonly string[]): readonly Job[] =>
    (divided[file] ?? [""]).map((flags) => {
      const name = `${file} ${flags}`.trim()
      const suite = ["browser", "system"].includes(group) ? suites.extended : suites[group]
      return {
        ...described(name, file),
        ...(demands[file] ?? demands[group] ?? { workers: 1 }),
        command: [process.execPath, ...runner, ...name.split(" ")],
        needs: suite?.needs ?? [],
      }
    })

  const files = globSync(
    "{src,web,sim,conformance,test}/**/*.{slow,browser,system,cluster,suite}.test.{ts,tsx}",
  )
  const scripts = Object.entries(suites).filter(([, { run }]) => run[0] !== "scripts/test.ts")
  return [
    // It runs beside the journey.
    {
      ...described("npm test", "package.json"),
      command: ["npm", "test"],
      needs: [],
      workers: 2,
    },
    ...files.toSorted().flatMap((file) => jobsOf(file, groupOf(file), ["scripts/test.ts"])),
    ...scripts.flatMap(([name, { run }]) => jobsOf(run[0] ?? "", name, [])),
  ]
}

/** The suite of a file, or else the end of its name. */
function groupOf(file: string): string {
  const suffix = file.split(".").at(-3) ?? ""
  return suffix === "cluster" ? "kubernetes" : suffix === "suite" ? (file.split("/")[1] ?? "") : suffix
}
