import { expect, it } from "vitest"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"

const add = (world: CoreWorld, url: string) =>
  world.dispatch({ type: "add-app", source: { url, branch: "main" } }, "Mira")

it("a poll result from the former repository is ignored", () => {
  const world = new CoreWorld()
  add(world, "/srv/git/papi.git")
  const { source } = world.state
  world.dispatch({ type: "remove-app", reason: "the wrong one" })
  add(world, "/srv/git/other.git")
  world.push("a1", papiPolicy(), [], source)
  world.push("a1", papiPolicy(), [], { ...world.state.source, branch: "next" })
  expect(world.state.commits).toEqual([])
  world.push("a1", papiPolicy(), [], { ...world.state.source })
  expect(world.state.commits).toHaveLength(1)
})

it("a mistyped address may be given anew until a commit was read, and then stays", () => {
  const world = new CoreWorld()
  add(world, "/srv/git/papo.git")
  expect(add(world, "/srv/git/papo.git").refused?.message).toContain(
    "papi was already added from /srv/git/papo.git",
  )
  expect(add(world, "/srv/git/papi.git").refused).toBeUndefined()
  expect(world.state.source.url).toBe("/srv/git/papi.git")
  world.push("a1", papiPolicy())
  expect(add(world, "/srv/git/other.git").refused?.message).toContain(
    "papi was already added from /srv/git/papi.git",
  )
})

it("a deploy before any commit was read leads to the reason, and names no commit called none", () => {
  const world = new CoreWorld()
  add(world, "/srv/git/papi.git")
  const deploy = (commit?: string) =>
    world.dispatch({ type: "deploy", commit, reason: "now" }).refused?.message
  expect(deploy()).toBe(
    "no commit has been read from main yet; push one, or check for repository errors: immunity status papi",
  )
  expect(deploy("c0ffee")).toContain("c0ffee is not among the recent commits of main; push it first")
})
