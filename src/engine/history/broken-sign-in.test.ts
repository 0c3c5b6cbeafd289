import { describe, expect, it } from "vitest"
import type { Policy } from "../../core/model/policy.ts"
import { sentToSignIn } from "../../core/responses/use.ts"
import { minute } from "./scenarios.fixture.ts"
import { type Outcome, UsedService, usagePolicy } from "./used-service.fixture.ts"

const [signIn, save] = ["POST /login", "POST /notes"]
const signedIn = { states: ["status:302"] }
const formAgain = { states: ["status:200", sentToSignIn] }
const confirmed = ["diversion", "recheck", "rollback"]

/** Seven people have worked with a1, but only the first four have signed in there, once each. Then b2 was promoted. */
function afterQuietRelease(more: Partial<Policy> = {}) {
  const service = new UsedService()
  service.respond = () => signedIn
  service.deploy("a1", usagePolicy(more))
  service.use(1, [1, 2, 3, 4], [signIn])
  service.use(2, [1, 2, 3, 4, 5, 6, 7], [save])
  service.deploy("b2", usagePolicy(more))
  return service
}

const refusedOnNewRelease = (outcome: Outcome) => (commit: string) => (commit === "a1" ? signedIn : outcome)

describe("a sign-in that nobody can use after a quiet deployment", () => {
  it.each<[string, Outcome]>([
    ["shows the form again", formAgain],
    ["redirects to the form, or starts no session", { states: ["status:302", sentToSignIn] }],
    ["has lost its route", 404],
  ])("is confirmed and rolled back if it %s", (_, outcome) => {
    const service = afterQuietRelease()
    service.respond = refusedOnNewRelease(outcome)
    service.use(4, [1, 2, 3], [signIn])
    expect([service.story, service.world.stableRelease("prod")?.slice(0, 2)]).toEqual([confirmed, "a1"])
  })

  it("is rolled back if it fails for users whose last sign-in is older than the record", () => {
    const service = afterQuietRelease()
    service.respond = refusedOnNewRelease(401)
    service.use(4, [5, 6, 7], [signIn])
    expect(service.story).toEqual(confirmed)
  })

  it.each([[[1, 2]], [[1, 2, 3]], [[1, 2, 3, 4]]])(
    "is rolled back although the users %j stop trying once they are in",
    (users) => {
      const service = afterQuietRelease()
      const waiting = new Set(users)
      service.respond = (commit, _, client) =>
        commit === "a1" && waiting.delete(client) ? signedIn : formAgain
      for (let round = 0; round < 20; round++)
        for (const user of waiting) service.use(1, [user], [signIn], 15_000)
      expect([service.story.at(-1), service.world.stableRelease("prod")?.slice(0, 2)]).toEqual([
        "rollback",
        "a1",
      ])
    },
  )

  it("is only announced as a failure if a migration forbids the return", () => {
    const service = afterQuietRelease({
      releaseCommand: { command: "migrate", timeout: minute },
      rollback: { irreversible: [], scope: "production" },
    })
    service.respond = refusedOnNewRelease(formAgain)
    service.use(4, [1, 2, 3], [signIn])
    expect(service.story).toEqual(["reported unknown"])
    expect(service.status).toMatch(/no longer work.*declares no migrations/)
  })
})

describe("a sign-in that works is not rolled back", () => {
  it("when one user keeps mistyping a password", () => {
    const service = afterQuietRelease()
    service.respond = () => formAgain
    service.use(10, [1], [signIn], 70_000)
    expect(service.story).toEqual([])
  })

  it("when four users mistype theirs, and get it right during the experiment", () => {
    const service = afterQuietRelease()
    service.respond = () => formAgain
    service.use(1, [1, 2, 3, 4], [signIn])
    service.respond = () => signedIn
    service.use(2, [1, 2, 3, 4], [signIn])
    expect(service.story).toEqual(["diversion", "recheck", "ended"])
  })

  it("when two users mistype theirs, and a third has forgotten it", () => {
    const service = afterQuietRelease()
    service.respond = () => formAgain
    service.use(1, [1, 2, 3], [signIn])
    service.use(1, [1], [signIn])
    service.respond = (_, __, client) => (client === 3 ? formAgain : signedIn)
    service.use(1, [1, 2], [signIn], 20_000)
    service.use(40, [3], [signIn], 20_000)
    expect([service.story[0], service.story.includes("rollback")]).toEqual(["diversion", false])
  })

  it("when the passwords are refused on both releases", () => {
    const service = afterQuietRelease()
    service.respond = () => formAgain
    service.use(5, [1, 2, 3], [signIn])
    expect(service.story).toEqual(["diversion", "reported external"])
  })

  it("when strangers try passwords, which does not verify it either", () => {
    const service = afterQuietRelease()
    service.respond = () => formAgain
    service.use(3, [11, 12, 13, 14, 15, 16], [signIn])
    expect([service.story, service.status]).toEqual([
      [],
      expect.stringContaining("not used enough: POST /login"),
    ])
  })
})
