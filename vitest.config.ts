import { defineConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"

/**
 * Starts the tests of whole systems and many worlds first: a long one at the end would leave other cores
 * idle.
 */
class WholeSystemsFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isWhole = ({ moduleId }: TestSpecification) => /\/(test\/(e2e|faults)|sim)\//.test(moduleId)
    const sorted = await super.sort(files)
    return [...sorted.filter(isWhole), ...sorted.filter((file) => !isWhole(file))]
  }
}

const tests = (folder: string): string => `${folder}/**/*.test.{ts,tsx}`
/** These tests leave no global state behind, so they share workers and load each module only once. */
const stateless = [tests("src/{core,engine,api,config}"), tests("web")]
/** Run by `test:slow`, which keeps `npm test` under 20 minutes. */
const slow = [
  "test/e2e/{demo,learning,planned-failures}.test.ts",
  "test/faults/kill-control-plane.test.ts",
  "src/agent/static-site/package-site.test.ts",
  "src/tools/driver-check/check.test.ts",
]
/** Run by `test:kubernetes`, which installs the cluster that they need. */
const cluster = [
  "src/providers/compute/kubernetes/kubernetes.test.ts",
  "src/providers/router/gateway/gateway.real.test.ts",
  "src/tools/import/cluster.test.ts",
]
/** Run by `test:aws`, which installs the emulator that they need. */
const aws = [tests("test/aws")]

export default defineConfig({
  test: {
    projects: [
      {
        extends: true,
        test: {
          name: "system",
          include: [tests("{src,sim,conformance,test}")],
          exclude: [...stateless, ...slow, ...cluster, ...aws],
        },
      },
      { extends: true, test: { name: "slow", include: slow } },
      { extends: true, test: { name: "cluster", include: cluster } },
      { extends: true, test: { name: "aws", include: aws } },
      { extends: true, test: { name: "unit", include: stateless, isolate: false } },
    ],
    setupFiles: ["src/testing/property-seed.ts"],
    testTimeout: 300_000,
    hookTimeout: 600_000,
    // Chromium aborts its requests when a container of another test adds a network interface.
    retry: { count: 3, condition: /ERR_NETWORK_CHANGED/ },
    // On two cores: tests of whole systems wait more than they compute.
    maxWorkers: 3,
    sequence: { sequencer: WholeSystemsFirst },
    reporters: ["default"],
  },
})
