import { readFileSync } from "node:fs"
import { join } from "node:path"
import { beforeAll, expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, smallPapi } from "../support/for-tests.ts"

const pipeline = ([production]: readonly number[]) =>
  smallPapi(`tests: { unit: { run: "true" } }
regions:
  - { name: production, listen: ${production}, compare: none, bake: 0s }
`)

const cluster = await clusterForTests(1, pipeline)
beforeAll(async () => {
  cluster.serve()
}, slowMinute)

type Line = Readonly<Record<string, unknown>>

it("one search for a commit finds its build, test, rollout and instances in the logs of all three processes", async () => {
  const commit = cluster.commit("first version", "none")
  await cluster.add()
  await cluster.climb(commit, "succeeded")
  const found = (...file: readonly string[]): readonly Line[] =>
    readFileSync(join(cluster.dir, "server", ...file), "utf8")
      .split("\n")
      .filter((line) => line.includes(commit))
      .map((line) => JSON.parse(line))
  const named = (lines: readonly Line[], field: string) =>
    [...new Set(lines.flatMap((line) => line[field] ?? []).flat())].toSorted()

  const [plane, agent, router] = [
    found("serve.log"),
    found("agent.log"),
    found("agent", "logs", "router.log"),
  ]
  for (const lines of [plane, agent, router]) expect(named(lines, "release")).toEqual([commit])
  const jobs = [`papi-build-${commit.slice(0, 12)}-1`, "papi-test-r1-s0-unit"]
  expect(named(plane, "job")).toEqual(jobs)
  expect(named(agent, "job")).toEqual(jobs)
  expect(named(plane, "rollout")).toEqual([1])
  expect(named(plane, "instance")).toEqual(["papi-production-r1-1"])
  expect(named(agent, "instance")).toEqual(["papi-production-r1-1"])
  expect(named(router, "instances")).toEqual(["papi-production-r1-1"])

  // Each line about one of them has the commit, so the search misses none.
  const about = /papi-(production-r1|test-r1|build)-/
  const missed = [join("agent.log"), join("agent", "logs", "router.log"), "serve.log"].flatMap((file) =>
    readFileSync(join(cluster.dir, "server", file), "utf8")
      .split("\n")
      .filter((line) => about.test(line) && !line.includes(commit)),
  )
  expect(missed).toEqual([])
})
