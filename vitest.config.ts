import { globSync } from "node:fs"
import { relative, resolve } from "node:path"
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"
import { readDurations, secondsOfFile } from "./scripts/jobs/durations.ts"
import { Summary } from "./test/support/summary.ts"

// The end of a test file's name selects its project. CONTRIBUTING.md has the table.
const suffixed = (suffix: string): string => `{src,web,sim,conformance,test}/**/*.${suffix}.test.{ts,tsx}`
const plain = (folders: string): string => `${folders}/**/*.test.{ts,tsx}`
const anySuffix = suffixed("{slow,browser,system,cluster,suite}")
const staticChecks = "test/project/static-checks.test.ts"

/** These tests leave no global state behind, so they share workers and load each module only once. */
const stateless = [
  plain("src/{api,auth,cli,config,core,engine,installation,preflight,store,telemetry,testing}"),
  plain("src/providers/{aws,builder,clock,containers,git-host,notify,sealer}"),
  plain("src/tools/{doctor,import,init,judge-stream}"),
  plain("web"),
]

const suites = new Set(globSync("test/*/**/*.suite.test.ts").map((file) => file.split("/")[1] ?? ""))

type Options = NonNullable<TestProjectInlineConfiguration["test"]>

const project = (name: string, options: Options): TestProjectInlineConfiguration => ({
  extends: true,
  test: { name, ...options },
})

const onlyNodeAndGit: Options = {
  globalSetup: ["test/support/base-programs.ts"],
  setupFiles: ["test/support/restrict-path.ts"],
}

/** The limit only ends a test that hangs: beside three other workers, the longest ones take over four minutes. */
const long: Options = { testTimeout: 900_000 }

/** The steps of a suite have their own time limits. */
const suite: Options = {
  maxConcurrency: 2,
  setupFiles: ["test/support/user-environment.ts"],
  testTimeout: 0,
  hookTimeout: 0,
}

/** A suite has the machine to itself. */
const alone = (position: number, maxWorkers = 1): Options => ({
  ...suite,
  sequence: { groupOrder: 2 + position },
  maxWorkers,
})

/** A long file at the end would leave the other workers idle. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const durations = readDurations()
    const seconds = ({ moduleId }: TestSpecification): number =>
      secondsOfFile(relative(".", moduleId), durations)
    return files.toSorted((a, b) => seconds(b) - seconds(a))
  }
}

export default defineConfig({
  test: {
    projects: [
      project("static", { ...onlyNodeAndGit, include: [staticChecks] }),
      project("unit", { ...onlyNodeAndGit, include: stateless, exclude: [anySuffix], isolate: false }),
      project("integration", {
        ...onlyNodeAndGit,
        include: [plain("{src,sim,conformance,test}")],
        exclude: [...stateless, anySuffix, staticChecks],
      }),
      project("slow", { ...long, include: [suffixed("slow")] }),
      project("browser", { ...long, include: [suffixed("browser")] }),
      // After the browsers: Chromium aborts its requests when a container adds a network interface.
      project("system", { include: [suffixed("system")], sequence: { groupOrder: 1 } }),
      project("cluster", { include: [suffixed("cluster")], ...alone(0) }),
      ...[...suites].map((name, index) =>
        project(name, {
          include: [`test/${name}/**/*.suite.test.ts`],
          // The files of the AWS suite mostly wait, and each has its own emulator.
          ...alone(index + 1, name === "aws" ? 4 : 1),
        }),
      ),
    ],
    globalSetup: ["test/support/shared-engine-setup.ts"],
    setupFiles: ["src/testing/property-seed.ts"],
    // The tests start hundreds of Node processes, which would each compile the same modules.
    env: { NODE_COMPILE_CACHE: resolve("node_modules/.cache/compiled") },
    expect: { poll: { timeout: 60_000 } },
    testTimeout: 300_000,
    hookTimeout: 600_000,
    // On two cores: end-to-end tests wait more than they compute.
    maxWorkers: 4,
    sequence: { sequencer: LongestFirst },
    reporters: ["default", new Summary()],
  },
})
