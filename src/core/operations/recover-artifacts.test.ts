import { describe, expect, it } from "vitest"
import { oneRegion, release, served, unlockAll } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import { type Digest, shortCommit } from "../model/ids.ts"
import type { JobOutcome } from "../state/input.ts"
import { statusOf } from "../status/status.ts"

const policy = oneRegion()
const rebuilt: Digest = `sha256:${"f".repeat(64)}`
const serving = (world: CoreWorld) => world.state.releases[world.stableRelease("prod") ?? ""]
const status = (world: CoreWorld) => statusOf({ app: world.state, conditions: [], at: world.now })
const recovery = (world: CoreWorld) => world.state.lostArtifacts?.recovery
const end = (world: CoreWorld, outcome: JobOutcome) =>
  world.dispatch({ type: "job-ended", job: recovery(world)?.job ?? "", outcome }, "immunity")
const rollBack = (world: CoreWorld) =>
  world.dispatch({ type: "rollback-app", reason: "wrong prices" }).refused

/** Three releases, of which only the last one runs. The server has lost the images of the others. */
function pruned(beforeReport?: (world: CoreWorld) => unknown) {
  const world = served(policy)
  const digests = ["b2", "c3"].map((id) => {
    const digest = serving(world)?.digest ?? rebuilt
    release(world, id, policy)
    return digest
  })
  world.dispatch({ type: "release-pools", region: "prod", reason: "done" })
  world.settle()
  beforeReport?.(world)
  world.dispatch({ type: "lost-artifacts-seen", server: "local", digests }, "immunity")
  return { world, previous: digests[1] ?? rebuilt }
}

describe("a lost image", () => {
  it("is reported before a rollback needs it, and only that of the previous release is recovered", () => {
    const { world, previous } = pruned()
    expect(status(world)).toMatchObject({
      name: "Unprotected",
      sentence:
        "A rollback of prod is not possible now, because the image of b200000 is no longer on server local.",
    })
    expect(world.wants()).toContainEqual({
      kind: "run-job",
      job: expect.objectContaining({ recovers: previous }),
    })

    end(world, { kind: "built", digest: previous, bytes: 0 })
    expect([status(world).name, recovery(world)]).toEqual(["Healthy", undefined])
    rollBack(world)
    world.allTheWay()
    expect(serving(world)).toMatchObject({ digest: previous, bytes: 1 })
  })

  it("makes a rollback wait, which then starts the rebuilt image under the release's name", () => {
    const { world } = pruned()
    expect(rollBack(world)).toBeUndefined()
    expect(status(world).sentence).toContain("The rollback of prod is waiting, because the image of b200000")
    expect(world.wants()).toContainEqual({ kind: "run-job", job: expect.objectContaining({ hotfix: true }) })

    end(world, { kind: "built", digest: rebuilt, bytes: 2 })
    world.allTheWay()
    expect(serving(world)).toMatchObject({
      id: expect.stringMatching(/^b2/),
      digest: rebuilt,
      wasRecreated: true,
    })
  })

  it("is tried again only for a rollback, whose failure does not keep out a fix", () => {
    const { world } = pruned()
    end(world, { kind: "failed", because: "no network" })
    expect([recovery(world), status(world).action]).toEqual([
      undefined,
      expect.stringContaining("no network"),
    ])

    rollBack(world)
    expect(recovery(world)?.job).toMatch(/-3$/)
    end(world, { kind: "failed", because: "still no network" })
    expect(world.state.regions[0]?.restore).toBeUndefined()
    expect(status(world).action).toContain("still no network")

    unlockAll(world)
    release(world, "d4", policy)
    expect(shortCommit(serving(world)?.id ?? "")).toBe("d400000")
  })

  it("ends a rollback that had begun already as soon as the recovery fails", () => {
    const { world } = pruned(rollBack)
    end(world, { kind: "failed", because: "no network" })
    world.settle()
    expect(world.state.regions[0]?.active).toBeUndefined()
    expect(world.events.map(({ because }) => because)).toContain(
      "its image could not be recovered: no network",
    )
  })

  it("gives up a job that never ends", () => {
    const { world } = pruned()
    world.now = recovery(world)?.deadline ?? 0
    world.dispatch({ type: "tick" }, "immunity")
    expect(status(world).action).toContain("its job did not end in time")
  })
})
