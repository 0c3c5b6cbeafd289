import { describe, expect, it } from "vitest"
import { undecided } from "../../core/analysis/undecided.ts"
import { chanceFrom } from "../../core/judge/fixtures.ts"
import type { Policy } from "../../core/model/policy.ts"
import { examined } from "../../core/responses/traits.ts"
import type { ReportedUse } from "../../core/responses/use.ts"
import { underway } from "../../core/state/rollout.ts"
import { running } from "../../testing/core-scenarios.ts"
import { verdict } from "../../testing/core-world.ts"
import { notificationsFor } from "../notifications.ts"
import { minute } from "./scenarios.fixture.ts"
import { type Outcome, UsedService, usagePolicy, webhook } from "./used-service.fixture.ts"

const [signIn, save, list, hook] = ["POST /login", "POST /notes", "GET /notes", "POST /hooks/pay"]
const team = [1, 2, 3]
const weekend = 60 * 60 * minute
const confirmed = ["diversion", "recheck", "rollback"]

/** Three people and a webhook have used a1. Then b2 was promoted while nobody was online. */
function afterQuietRelease(policy = usagePolicy(), respond?: UsedService["respond"]) {
  const service = new UsedService()
  if (respond) service.respond = respond
  service.deploy("a1", policy)
  service.use(8, team, [signIn, save, list])
  service.use(8, [webhook], [hook])
  service.deploy("b2", policy)
  return service
}

const breaks = (broken: string, outcome: Outcome) => (commit: string, endpoint: string) =>
  commit !== "a1" && endpoint === broken ? outcome : 200

const page = (...signs: string[]): Partial<ReportedUse> => ({
  traits: {
    traits: signs.map((name) => ({ kind: "html", name, state: "present", scope: "page" })),
    scopes: [examined.content, "page"],
  },
})

const json = (...fields: string[]): Partial<ReportedUse> => ({
  traits: {
    traits: fields.map((name) => ({ kind: "field", name: `body.${name}`, state: "string", scope: "body" })),
    scopes: [examined.content, "body"],
  },
})

describe("a release that nobody has used", () => {
  it("is live, and names the endpoints that are not verified until they are", () => {
    const service = afterQuietRelease()
    expect(service.status).toMatch(
      /^Live\. .* 0 of 4 usual endpoints verified; not used yet: POST \/hooks\/pay, POST \/login, POST \/notes and 1 more\. No action/,
    )
    expect(service.conditions).toMatchObject([
      { unverified: ["POST /hooks/pay", "POST /login", "POST /notes", "GET /notes"] },
    ])
    service.use(1, team, [save, list])
    service.use(1, [1], [signIn])
    expect(service.status).toContain(
      "2 of 4 usual endpoints verified; not used yet: POST /hooks/pay; not used enough: POST /login.",
    )
    service.use(1, team, [signIn])
    service.use(3, [webhook], [hook])
    expect([service.status, service.story]).toEqual([expect.stringMatching(/^Healthy/), []])
  })

  it("does not wait for an endpoint that was removed on purpose, and neither does the next release", () => {
    const service = afterQuietRelease()
    service.use(3, team, [signIn, save, list])
    const accept = (entry: string): string => {
      service.world.dispatch({ type: "accept-answers", rollout: 2, paths: [entry], reason: "removed" })
      service.wait(minute)
      return service.status
    }
    expect(accept("status=404")).toMatch(
      /^Live.* immunity accept papi#2 'METHOD \/PATH status=404' --reason WHY/,
    )
    expect(accept(`${hook} status=404`)).toMatch(/^Healthy/)
    service.deploy("c3")
    expect(service.conditions).toMatchObject([{ unverified: [signIn, save, list] }])
  })

  it("is no longer waited for after two weeks", () => {
    const service = afterQuietRelease()
    service.wait(15 * 24 * 60 * minute)
    expect(service.status).toMatch(/^Healthy/)
  })

  it.each([
    ["nobody can sign in", signIn, 401],
    ["its forms are refused", save, 403],
    ["saving fails", save, 500],
  ])(
    "is rolled back on Monday if %s, with the previous release started from its artifact",
    (_, endpoint, status) => {
      const service = afterQuietRelease()
      service.wait(weekend)
      service.wait(minute)
      service.restart()
      expect(running(service.world)).not.toContain("web a1")
      service.respond = breaks(endpoint, status)
      expect(service.use(6, team, [list, endpoint])).toBeLessThanOrEqual(7)
      expect(service.story).toEqual(confirmed)
      expect(service.world.stableRelease("prod")).toMatch(/^a1/)
    },
  )

  it("sends clients that fail later to the previous release too", () => {
    const service = afterQuietRelease()
    service.respond = breaks(save, 403)
    service.use(2, [1, 2], [save], 150_000)
    service.use(1, [3], [save], 1_000)
    expect(service.world.routes()[0]?.divertedClients).toEqual(["1", "2", "3"])
  })

  it("is suspected sooner, and for one person, if a new error is logged beside the failure", () => {
    const service = afterQuietRelease()
    service.respond = breaks(save, { states: ["status:500"], logs: "TypeError: title is undefined" })
    service.use(2, [1], [save])
    expect(service.status).toMatch(/^Investigating.*beside the new error "TypeError: title is undefined"/)
    expect(service.status).not.toContain("No action")
  })

  it("hides nothing if another release follows before anybody comes", () => {
    const service = afterQuietRelease()
    service.deploy("c3")
    service.respond = breaks(save, 500)
    service.use(3, team, [save])
    expect(service.story).toEqual(["diversion", "reported unknown"])
    expect(service.status).toMatch(/last worked in a1.*immunity rollback papi --to a100000/)
  })

  it("becomes the record where it was verified, once the next release replaces it", () => {
    const service = afterQuietRelease()
    service.use(1, team, [list])
    service.deploy("c3")
    expect([service.record.endpoints[list]?.pool, service.record.endpoints[save]?.pool]).toEqual([2, 1])
    expect(service.record.trials).toEqual({})
  })
})

describe("a change that may be intended", () => {
  it("is announced by a webhook's third delivery, with both commands, and can be accepted for good", () => {
    const policy = usagePolicy({ notify: [{ webhook: "http://hooks.test", on: ["halt"] }] })
    const service = afterQuietRelease(policy)
    service.respond = breaks(hook, 400)
    service.use(2, [webhook], [hook])
    const { state, events } = service.world
    const seen = events.length
    service.use(1, [webhook], [hook])
    expect(notificationsFor(state, events.slice(seen)).map(({ text }) => text)).toEqual([
      expect.stringMatching(
        /3 of 3 requests returned 400.*immunity accept papi#2 'POST \/hooks\/pay status=400'.*immunity rollback papi#2/,
      ),
    ])
    const paths = ["POST /hooks/pay status=400"]
    service.world.dispatch({ type: "accept-answers", rollout: 2, paths, reason: "retired" })
    service.deploy("c3", policy)
    service.use(5, [webhook], [hook])
    expect(service.story).toEqual(["reported unknown", "ended"])
  })

  it("never returns a client to a release that may lack a new permission check", () => {
    const service = afterQuietRelease()
    service.use(1, [webhook], [hook])
    service.respond = breaks(list, 403)
    service.use(5, team, [list])
    expect(service.story).toEqual(["reported unknown"])
  })

  it("includes one refused form beside others that work", () => {
    const service = new UsedService()
    service.deploy("a1")
    service.use(8, team, [save, "POST /tags"])
    service.deploy("b2")
    service.respond = breaks(save, 403)
    service.use(5, team, ["POST /tags", save])
    expect(service.story).toEqual(["reported unknown"])
  })

  it("is not announced again after it was dismissed", () => {
    const service = afterQuietRelease()
    service.respond = breaks(list, 404)
    service.use(2, team, [list])
    service.world.dispatch({ type: "resume", rollout: 2, reason: "removed" })
    service.use(5, team, [list])
    expect(service.story).toEqual(["reported unknown", "ended"])
  })

  it("includes a lost field, whose name is stored only once two clients have received it", () => {
    const service = afterQuietRelease(usagePolicy(), (_, __, client) => json("title", `draft${client}`))
    service.restart()
    expect(JSON.stringify(service.record)).not.toContain("draft")
    service.respond = () => json()
    service.use(2, team, [list])
    expect(service.status).toContain("responses lacked body.title")
  })

  it.each([
    [["content", "protection"], ["reported unknown"]],
    [["content"], []],
  ] as const)(
    "includes a page that opens to anonymous users only if its signal is on: %j",
    (inspected, story) => {
      const access = (state: string): Outcome => ({
        traits: { traits: [{ kind: "access", name: "", state }], scopes: [] },
      })
      const signals = { enabled: ["endpoints"], inspected, history: true, usage: true, accept: [] } as const
      const service = afterQuietRelease(usagePolicy({ signals }), () => access("refused"))
      service.respond = () => access("served")
      service.use(2, team, [list])
      expect(service.story).toEqual(story)
    },
  )

  it("is only announced with one copy too, which is not restarted for it", () => {
    const service = afterQuietRelease(usagePolicy({}, { strategy: "recreate", size: 1 }), () => page())
    service.respond = () => page("trace")
    service.use(2, team, [list])
    expect([service.status, service.story]).toEqual([
      expect.stringMatching(/^Degraded.*showed a stack trace/),
      ["reported unknown"],
    ])
  })
})

describe("a good release stays live", () => {
  it("when a user mistypes a password five times", () => {
    const service = afterQuietRelease()
    service.respond = () => 401
    service.use(5, [1], [signIn], 70_000)
    expect(service.story).toEqual([])
  })

  it("when bots try passwords, or a script sends requests that never worked", () => {
    const service = afterQuietRelease()
    service.respond = (_, endpoint) => (endpoint === signIn ? 401 : 500)
    service.use(3, [11, 12, 13, 14, 15, 16], [signIn])
    service.use(10, [webhook + 1], [save, hook])
    expect(service.story).toEqual([])
  })

  it("when all sessions have expired", () => {
    const service = afterQuietRelease()
    service.respond = () => ({ states: ["status:401"], isExplained: true })
    service.use(10, team, [list, save])
    expect(service.story).toEqual([])
  })

  it("when a dependency fails for both releases", () => {
    const service = afterQuietRelease()
    service.respond = () => ({ states: ["status:500"], logs: "Error: connect ECONNREFUSED" })
    service.use(3, team, [save])
    expect(service.status).toContain("probably external")
    service.respond = () => 200
    service.use(1, team, [save])
    expect(service.story).toEqual(["diversion", "reported external", "ended"])
  })

  it("when a dependency recovers during the experiment, and the restarted release stops again", () => {
    const service = afterQuietRelease()
    service.wait(weekend)
    service.respond = () => 500
    service.use(1, team, [save])
    service.respond = () => 200
    service.use(3, team, [save])
    expect(service.story).toEqual(["diversion", "recheck", "ended"])
    expect(running(service.world)).not.toContain("web a1")
  })

  it.each([0.02, 0.1, 0.3])("when %d of the requests fail on every release", (rate) => {
    const random = chanceFrom(1)
    const service = new UsedService()
    service.respond = () => (random() < rate ? 500 : 200)
    service.deploy("a1")
    service.use(30, team, [save])
    for (let release = 0; release < 15; release++) {
      service.deploy((16 + release).toString(16))
      service.use(11, team, [save])
    }
    expect(service.story).not.toContain("rollback")
    expect(service.story.filter((step) => step === "diversion").length).toBeLessThanOrEqual(1)
  })
})

describe("a failure that cannot be confirmed is announced, and never called external", () => {
  it("if the clients do not come back", () => {
    const service = afterQuietRelease()
    service.respond = breaks(signIn, 401)
    service.use(1, team, [signIn])
    service.wait(6 * minute)
    expect(service.story).toEqual(["diversion", "reported unknown"])
    expect(service.status).toMatch(/too few requests came to decide.*immunity accept.*immunity rollback/)
    service.use(6, team, [signIn])
    expect(service.story.at(-1)).toBe("rollback")
  })

  it.each<[string, Partial<Policy>]>([
    [
      "autonomy.rollback is not auto",
      { autonomy: { advance: "auto", halt: "auto", rollback: "manual", regions: {} } },
    ],
    [
      "declares no migrations",
      {
        releaseCommand: { command: "migrate", timeout: minute },
        rollback: { irreversible: [], scope: "production" },
      },
    ],
  ])("if %s", (obstacle, more) => {
    const service = afterQuietRelease(usagePolicy(more))
    service.respond = breaks(save, 500)
    service.use(4, team, [save])
    expect([service.story, service.status]).toEqual([["reported unknown"], expect.stringContaining(obstacle)])
  })

  it("if the kill switch is set during the experiment", () => {
    const service = afterQuietRelease()
    service.respond = breaks(save, 500)
    service.use(1, team, [save])
    service.world.limits = { killed: "the kill switch is set" }
    service.use(3, team, [save])
    expect(service.story).toEqual(["diversion", "reported unknown"])
    expect(service.world.routes()[0]?.divertedPool).toBeUndefined()
  })
})

describe("during a rollout", () => {
  function underUse(endpoint: string, status: number) {
    const service = afterQuietRelease()
    service.world.push("c3", usagePolicy())
    service.world.settle()
    service.canary = "c3"
    service.respond = (commit, own) => (commit === "c3" && own === endpoint ? status : 200)
    service.use(4, team, [endpoint])
    return service
  }

  it("three users are enough to roll a failure back", () => {
    expect(underUse(save, 403).story).toEqual(confirmed)
  })

  it("a finding that the judge only suspects is not shown beside No action is needed", () => {
    const service = underUse(save, 200)
    const path = { endpoint: save, path: "status", structural: false, raw: 2, confirmed: 0, noise: 0 }
    const paths = [
      { ...path, state: "suspected", because: "POST /notes: 2 of 2 requests returned 403" } as const,
    ]
    service.world.evaluate([verdict("unsure", false, { metric: "endpoints", paths, logEvidence: 2 })])
    expect(service.status).toMatch(/Suspected, but not proven yet: POST .*immunity rollback papi#3/)
    expect(service.status).not.toContain("No action")
  })

  it.each([
    [2, true],
    [3, false],
  ])(
    "with %d failed requests from a few sticky clients, an undecided window advances: %s",
    (failed, goesOn) => {
      const { world } = underUse(save, 200)
      const rollout = world.state.rollouts[3]
      const errors = verdict("unsure", true, {
        canary: { value: failed / 9, samples: 9 },
        control: { value: 0, samples: 90 },
        harm: { perMinute: 25, upTo: 0.9 },
        assignedPerRequest: 0.03,
      })
      const phase = rollout && underway(rollout.phase)
      expect(phase && undecided(rollout, phase, [errors])?.goesOn).toBe(goesOn)
    },
  )

  it("a confirmed change halts, and accepting it resumes the rollout", () => {
    const service = underUse(list, 404)
    expect(service.story).toEqual(["diversion", "recheck", "reported release", "halted"])
    expect(service.status).toContain("immunity accept papi#3 'GET /notes status=404'")
    const paths = ["GET /notes status=404"]
    service.world.dispatch({ type: "accept-answers", rollout: 3, paths, reason: "removed" })
    service.use(3, team, [list])
    service.world.allTheWay()
    expect([service.world.stableRelease("prod")?.slice(0, 2), service.world.state.locks]).toEqual(["c3", []])
  })
})
