import { describe, expect, it } from "vitest"
import { active, newest, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { artifactGone, pinnedArtifacts } from "../releases/artifact-retention.ts"
import { emptyApplication } from "../state/empty-application.ts"

const digestOf = (commit: string) => `sha256:${commit.padEnd(64, "0")}`
const name = (n: number) => `c${n.toString(16)}`

/** Releases that each succeeded everywhere, oldest first, after the first one. */
function releases(count: number, policy = papiPolicy()) {
  const world = served(policy)
  const commits = Array.from({ length: count }, (_, n) => {
    const commit = world.push(name(n), policy)
    world.allTheWay()
    return commit
  })
  return { world, commits }
}

/** The artifacts of all wanted instances, which must be pinned. */
const startsFrom = (world: CoreWorld) =>
  world.wants().flatMap((effect) => (effect.kind === "start-instance" ? [effect.instance.digest] : []))

describe("pinned artifacts", () => {
  it("is empty until the first build", () => {
    expect(pinnedArtifacts(emptyApplication("papi"))).toEqual([])
    expect(pinnedArtifacts(served().state)).toEqual([digestOf("a1")])
  })

  it("includes only live and standby releases and the last five successes", () => {
    const { world, commits } = releases(8)
    expect(pinnedArtifacts(world.state)).toEqual(commits.slice(-5).map(digestOf).sort())
  })

  it("includes every standby pool, so that rollback works after pruning", () => {
    const policy = papiPolicy()
    const { world, commits } = releases(9, { ...policy, run: { ...policy.run, keep: 7 } })
    const kept = new Set(
      world.state.regions.flatMap((region) =>
        region.kept.map((pool) => world.state.rollouts[pool]?.release ?? ""),
      ),
    )
    expect(kept.size).toBe(7)
    const pinned = pinnedArtifacts(world.state)
    expect(pinned).toEqual(expect.arrayContaining([...kept].map(digestOf)))
    expect(pinned).not.toContain(digestOf(commits[0] ?? ""))
    const last = newest(world, "prod4").number
    expect(
      world.dispatch({ type: "rollback", rollout: last, reason: "a customer called" }).refused,
    ).toBeUndefined()
    for (let i = 0; i < 20; i++) {
      expect(pinned).toEqual(expect.arrayContaining([...startsFrom(world)]))
      world.turn()
    }
    const { stable } = world.state.regions.find((region) => region.name === "prod4") ?? {}
    expect(world.state.rollouts[stable ?? -1]?.release).toBe(commits.at(-2))
  })

  it("includes active and gated rollouts, and the releases that they would replace", () => {
    const { world, commits } = releases(1)
    const next = world.push("d1", papiPolicy())
    for (let i = 0; i < 10 && !active(world, "prod3"); i++) {
      world.settle()
      world.approveAll()
      world.evaluate([])
    }
    expect(pinnedArtifacts(world.state)).toEqual(
      expect.arrayContaining([digestOf(next), digestOf(commits[0] ?? "")]),
    )
  })

  it("holds a release that was rolled back while it is among the last ones, so that it can be retried", () => {
    const { world } = releases(2)
    const bad = world.push("bad", papiPolicy())
    world.faults = { failingTests: new Set([bad]) }
    world.allTheWay()
    const failed = Object.values(world.state.rollouts).find(({ release }) => release === bad)
    expect(failed?.phase.name).toBe("failed")
    expect(pinnedArtifacts(world.state)).toContain(digestOf(bad))
    const retry = { type: "retry", rollout: failed?.number ?? 0, reason: "the test was wrong" } as const
    expect(world.dispatch(retry).refused).toBeUndefined()
  })

  it("includes a drill's artifact", () => {
    const { world } = releases(1)
    world.dispatch({ type: "drill", region: "prod4", reason: "the yearly audit" })
    const release = world.state.drill?.release ?? ""
    expect(pinnedArtifacts(world.state)).toContain(digestOf(release))
  })

  it("rejects a release whose artifact may be deleted, and gives the fix", () => {
    const { world, commits } = releases(8)
    const [old = "", , , , , , recent = ""] = commits
    const release = world.state.releases[old]
    expect(release && artifactGone(world.state, release)).toContain("is no longer retained")
    const before = world.events.length
    const result = world.dispatch({ type: "deploy", commit: old, reason: "it was better", hotfix: true })
    expect(result.refused).toMatchObject({
      code: "not-allowed",
      message: expect.stringContaining("push a commit"),
    })
    expect(world.events.length).toBe(before)
    expect(
      world.dispatch({ type: "deploy", commit: recent, reason: "it was better" }).refused,
    ).toBeUndefined()
  })
})
