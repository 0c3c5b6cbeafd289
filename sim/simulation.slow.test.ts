import { execFile } from "node:child_process"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { describe, expect, it } from "vitest"
import { ListedFaults } from "./faults.ts"
import { generate } from "./generate.ts"
import { run } from "./run.ts"
import type { Reproduction } from "./shrink.ts"
import { simulate } from "./simulate.ts"

describe("the simulation", () => {
  it.each(readdirSync("sim/corpus"))("breaks no promise any more in the story of %s", async (story) => {
    const { scenario, faults }: Reproduction = JSON.parse(readFileSync(join("sim/corpus", story), "utf8"))
    expect((await run(scenario, new ListedFaults(faults), { tracing: true })).violations).toEqual([])
  })

  it("replays a story from the command line", async () => {
    const replay = ["sim/main.ts", "--replay", "sim/corpus/lease-acquired-with-a-lost-response.json"]
    const { stdout } = await promisify(execFile)(process.execPath, replay)
    expect(JSON.parse(stdout)).toMatchObject({ violations: [] })
  })

  it.each([
    [191, "a size that was set during a first release that failed"],
    [1755, "a rollback while two regions serve different releases"],
    [2130, "a deploy of the serving commit with a newer release waiting"],
    [3757, "a hotfix of the release that is in progress"],
    [9117, "a newer release while a bisection trial is ending"],
  ])("breaks no promise with seed %i: %s", async (seed) => {
    expect((await run(generate(seed))).violations).toEqual([])
  })

  it("breaks no promise in the directed scenarios without a mutant", async () => {
    const { stdout } = await promisify(execFile)(process.execPath, ["sim/mutants/verify-scenarios.ts"])
    const { worlds, broken } = JSON.parse(stdout)
    expect(broken).toEqual([])
    expect(worlds).toBeGreaterThan(30)
  })

  it("replays a seed exactly", async () => {
    const [one, two] = await Promise.all([simulate("--seeds", "10"), simulate("--seeds", "10")])
    expect(one.hash).toBe(two.hash)
    expect((await simulate("--seeds", "10", "--from", "2")).hash).not.toBe(one.hash)
  })
})
