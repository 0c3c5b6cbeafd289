import { expect, it } from "vitest"
import type { Condition } from "../../core/conditions/condition.ts"
import { newest, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { appSummary, appView } from "./app-view.ts"

const summary = ({ state }: CoreWorld, conditions: readonly Condition[] = []) =>
  appSummary(state, conditions, 0)

const refuse = (world: CoreWorld, id: string, problems: readonly string[]): void => {
  const commit = id.padEnd(40, "0")
  const details = { subject: `change ${id}`, author: "Ana", email: "ana@example.com" }
  world.dispatch(
    { type: "commit-seen", commit, ...details, committedAt: world.now, changed: [], config: { problems } },
    "immunity",
  )
}

it("the status names a refused newest commit, the reason and the remedy", () => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "/srv/papi.git", branch: "main" } }, "Mira")
  expect(summary(world).sentence).toBe("No commit has been read from main yet; nothing is in production yet.")
  refuse(world, "b2", ["there is no immunity.yaml at this commit; write one with: immunity init"])
  expect(summary(world)).toMatchObject({
    tone: "wait",
    sentence:
      'Not deployed: the newest commit b200000 "change b2" was rejected: there is no immunity.yaml at this commit; write one with: immunity init. Currently, nothing is in production yet.',
    todo: expect.stringMatching(/^Running instances are unaffected\. Fix immunity\.yaml/),
  })
})

it("shows the live release and the rejected commit until a valid commit arrives", () => {
  const world = served()
  refuse(world, "b2", ["immunity.yaml:3:1 C101 unknown key", "immunity.yaml:9:1 C103 no duration"])
  expect(summary(world)).toMatchObject({
    tone: "wait",
    sentence:
      'Not deployed: the newest commit b200000 "change b2" was rejected: immunity.yaml:3:1 C101 unknown key (and 1 more). Currently, a100000 is live in production.',
  })
  world.push("c3", papiPolicy())
  world.turn()
  expect(summary(world).sentence).not.toContain("b200000")
  refuse(world, "d4", ["immunity.yaml:3:1 C101 unknown key"])
  expect(summary(world)).toMatchObject({
    word: "Deploying",
    tone: "wait",
    todo: expect.stringMatching(/^Also, the newest commit d400000 .* was rejected/),
  })
})

it("reports a newest commit that failed to build or is quarantined", () => {
  const world = served()
  world.push("b2", papiPolicy())
  const { state } = world.state.commits.at(-1) ?? {}
  const job = state?.name === "building" ? state.job : ""
  world.dispatch({ type: "job-ended", job, outcome: { kind: "failed", because: "no such file" } }, "immunity")
  expect(summary(world)).toMatchObject({
    sentence: expect.stringMatching(
      /the newest commit b200000 .* could not be built: no such file.*a100000 is live in production/,
    ),
    todo: expect.stringContaining(`immunity logs ${job}`),
  })
  world.faults = { failingTests: new Set(["c3".padEnd(40, "0")]) }
  world.push("c3", papiPolicy())
  world.settle()
  const { number } = newest(world, "sandbox1")
  expect(appView(world.state, 1, [], 0)).toMatchObject({
    tone: "wait",
    sentence: expect.stringMatching(/the newest commit c300000 .* is quarantined: /),
    todo: expect.stringContaining(`immunity why papi#${number}`),
  })
})

it("reports why the newest commit's files cannot be fetched", () => {
  const world = served()
  world.push("b2", papiPolicy())
  const problem = {
    kind: "job-blocked",
    job: "papi-build-b20000000000-1",
    message: "logo.png is kept in Git LFS and cannot be fetched.",
  } as const
  expect(summary(world, [problem])).toMatchObject({
    sentence:
      "Build blocked: a100000 is live in production, but the newest commit cannot be built yet: logo.png is kept in Git LFS and cannot be fetched.",
    todo: "Running instances are unaffected. Fix this problem, and the build starts automatically. A newer commit takes its place.",
  })
})

it("reports an unreadable repository and how to fix it", () => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "/srv/papo.git", branch: "main" } }, "Mira")
  const unread = [{ kind: "source-unreadable", message: "/srv/papo.git is no repository." }] as const
  expect(summary(world, unread)).toMatchObject({
    sentence:
      "The repository cannot be read: /srv/papo.git is no repository. Currently, nothing is in production yet.",
    todo: "Fix this problem, or correct the URL: immunity app source papi --url URL --reason WHY",
  })
  expect(summary(served(), unread).todo).toMatch(/^Running instances are unaffected\. Deployments resume/)
})

it("reports the last region's release if there is no production region", () => {
  const { regions } = papiPolicy()
  const plain = regions.map((region) => ({ ...region, production: false }))
  expect(summary(served(papiPolicy({ regions: plain }))).sentence).toBe("Healthy: a100000 is live in prod4.")
})

it("suggests a retry for an inconclusive newest commit", () => {
  const world = served()
  const [rollout] = Object.values(world.state.rollouts).slice(-1)
  if (!rollout) throw new Error("nothing rolled")
  const because = "inconclusive: 9 requests, 1 failed; continuing risks at most 40 extra failures per minute"
  const phase = { name: "not-proven" as const, at: world.now, because }
  const rollouts = { ...world.state.rollouts, [rollout.number]: { ...rollout, phase } }
  expect(appSummary({ ...world.state, rollouts }, [], 0)).toMatchObject({
    word: "Inconclusive",
    sentence: expect.stringContaining(because),
    todo: expect.stringContaining(`immunity retry papi#${rollout.number} --reason`),
  })
})
