import { expect, it } from "vitest"
import { CoreWorld } from "../testing/core-world.ts"
import { newCommits } from "./poll.ts"

it("a polled commit records the source at the start of the poll", async () => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "/srv/git/papi.git", branch: "main" } })
  const parts = {
    clock: { now: () => 1 },
    policies: { get: async () => undefined },
    readPolicy: () => ({ problems: ["none"] }),
    source: {
      head: async () => "c".repeat(40),
      commits: async () => [{ commit: "c".repeat(40), changed: [] }],
    },
    namesOf: () => ["papi"],
  } as unknown as Parameters<typeof newCommits>[0]
  const found = await newCommits(
    parts,
    world.state,
    () => ({ stood: 0, isRead: false }),
    AbortSignal.timeout(30_000),
  )
  expect(found.inputs).toMatchObject([
    { type: "commit-seen", source: { url: "/srv/git/papi.git", branch: "main" } },
  ])
})
