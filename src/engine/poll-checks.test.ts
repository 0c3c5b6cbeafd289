import { expect, it } from "vitest"
import { reportOn } from "../core/model/commit-checks.ts"
import { CoreWorld, papiPolicy } from "../testing/core-world.ts"
import { awaitingChecks, checksPause } from "./poll-checks.ts"

const source = { url: "/git/papi", branch: "main", checks: ["test"] }

it("the commits of a large push that CI does not test displace no commit that it tests", () => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source })
  for (const name of ["a1", "b2", "c3", "d4", "e5", "f6"]) {
    const report = reportOn(source.checks, name === "a1" ? [{ name: "test", state: "pending" }] : [])
    world.dispatch({ type: "checks-reported", source, commit: world.push(name, papiPolicy()), report })
  }
  const followedAfter = (ms: number): readonly string[] =>
    awaitingChecks(world.state, world.now + ms).map(({ id }) => id.slice(0, 2))
  expect(followedAfter(0)).toEqual(["f6", "e5", "d4", "c3"])
  expect(followedAfter(60_000)).toEqual(["f6", "a1"])
})

it("checks are read less often while nothing changes, but at least once a minute", () => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source })
  world.push("a1", papiPolicy())
  const pauses = [0, 600_000, 86_400_000].map((ms) => checksPause(world.state.commits, world.now + ms, 5_000))
  expect(pauses).toEqual([5_000, 30_000, 60_000])
})
