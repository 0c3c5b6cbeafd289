import { describe, expect, it } from "vitest"
import { unnamedEndpoint } from "../../core/responses/use.ts"
import { notificationsFor } from "../notifications.ts"
import { minute } from "./scenarios.fixture.ts"
import { UsedService, usagePolicy, webhook } from "./used-service.fixture.ts"

const [save, note] = ["POST /notes", "GET /notes/:id"]
const team = [1, 2, 3]
const script = webhook + 1
const notSent = "Error: could not send the notification"
const thrown = { states: ["status:500"], logs: "TypeError: Cannot read properties of null" }

/** Three people have used a1, which logged `earlier`. Then b2 was promoted while nobody was online. */
function afterQuietRelease(policy = usagePolicy(), earlier = "") {
  const service = new UsedService()
  service.deploy("a1", policy)
  service.use(4, team, [save, note])
  service.log(earlier)
  service.wait(minute)
  service.deploy("b2", policy)
  return service
}

function logsOnSave(service: UsedService): void {
  service.respond = (commit, endpoint) => (commit === "b2" && endpoint === save ? { logs: notSent } : 200)
}

function crash({ world, region }: UsedService): void {
  const [instance] = Object.values(region.instances).filter(
    ({ pool, retired }) => pool === region.stable && !retired,
  )
  world.crash(instance?.id ?? "")
}

describe("a new error in the log of a live release", () => {
  it("is announced once although no request fails, and moves no traffic", () => {
    const service = afterQuietRelease(
      usagePolicy({ notify: [{ webhook: "http://hooks.test", on: ["halt"] }] }),
    )
    logsOnSave(service)
    const { state, events } = service.world
    const seen = events.length
    service.use(12, team, [save, note])
    expect([service.story, service.world.stableRelease("prod")?.slice(0, 2)]).toEqual([["announced"], "b2"])
    expect(
      notificationsFor(state, events.slice(seen), () => service.conditions).map(({ text }) => text),
    ).toEqual([
      expect.stringMatching(
        /new error: b2.* "Error: could not send the notification" was logged.*immunity accept papi#2 'log Error: could not send the notification'.*immunity rollback papi#2/,
      ),
    ])
  })

  it("is shown until it is accepted, or has not been logged for a day", () => {
    const service = afterQuietRelease()
    service.log(notSent)
    service.wait(2 * minute)
    expect(service.status).toMatch(/^Degraded\. b2.* is live in prod, and has an error .* was logged once\./)
    service.wait(25 * 60 * minute)
    expect(service.status).toMatch(/^Live/)
    service.log(notSent)
    service.wait(minute)
    expect(service.status).toMatch(/^Degraded.* was logged 2 times/)
    service.world.dispatch({ type: "accept-answers", rollout: 2, paths: [`log ${notSent}`], reason: "known" })
    service.wait(minute)
    expect([service.status, service.story]).toEqual([expect.stringMatching(/^Live/), ["announced"]])
  })

  it("is announced for a worker, also without verification by use", () => {
    const signals = { enabled: ["log_errors"], history: true, accept: [] } as const
    const service = afterQuietRelease(usagePolicy({ signals }))
    service.log("KeyError: invoice has no due date", "jobs")
    service.wait(2 * minute)
    expect(service.status).toContain("was logged once by the process jobs")
    expect([service.story, service.record.endpoints]).toEqual([["announced"], {}])
  })

  it("is announced beside a script that is refused all the time", () => {
    const service = afterQuietRelease()
    service.respond = (_, __, client) => (client === script ? 401 : { logs: notSent })
    for (let round = 0; round < 2; round++) {
      service.use(15, [script], [save], 8_000)
      service.use(1, [1], [save], 1_000)
    }
    expect(service.story).toEqual(["announced"])
  })

  it("is announced although a user's mistake is beside it, if it is logged far more often", () => {
    const service = afterQuietRelease()
    service.respond = (_, __, client) => (client === 3 ? 422 : { logs: notSent })
    service.use(1, [3], [save], 1_000)
    service.use(3, [1, 2], [save], 8_000)
    service.wait(2 * minute)
    expect(service.status).toContain("was logged 6 times")
  })

  it("is announced with all lines of one fault, and at most three times for a release", () => {
    const service = afterQuietRelease()
    for (const word of ["one", "two", "three", "four"]) {
      service.log(`Error: ${word} ${word} failed\nValueError: bad ${word}`)
      service.wait(2 * minute)
    }
    expect(service.story).toEqual(["announced", "announced", "announced"])
    expect(service.status).toContain("'log ValueError: bad four'")
  })

  it("leaves a later failure to its own experiment", () => {
    const service = afterQuietRelease()
    logsOnSave(service)
    service.use(1, team, [save])
    service.respond = (commit) => (commit === "b2" ? 500 : 200)
    service.use(1, team, [note])
    expect(service.status).toMatch(/^Investigating/)
    expect(service.status).not.toContain("read it and decide")
    service.use(3, team, [note])
    expect(service.story).toEqual(["announced", "diversion", "recheck", "rollback"])
  })
})

describe("a crash of a live release", () => {
  it("is announced once, and not again for the next release", () => {
    const service = afterQuietRelease()
    for (const next of [undefined, undefined, "c3"]) {
      if (next) service.deploy(next)
      crash(service)
      service.wait(2 * minute)
      if (!next) expect(service.status).toContain('"web crashed: ended with exit code" happened')
    }
    expect(service.story).toEqual(["announced"])
  })
})

describe("nothing is announced", () => {
  it.each([
    ["an earlier release has logged it", notSent, notSent],
    [
      "only a path, a number or a line differs",
      "Error: no order 17 at /orders/17 (orders.js:12)",
      "Error: no order 4711 at /archive/4711 (shop/orders.js:98)",
    ],
    [
      "only a name differs, as it has before",
      "Error: no picture for alice\nError: no picture for bob",
      "Error: no picture for carol",
    ],
    ["a scanner guesses paths", "", 'ActionController::RoutingError (No route matches [GET] "/.env"):'],
    [
      "a scanner guesses host names",
      "",
      "ERROR Invalid HTTP_HOST header: 'x'.\nTraceback (most recent call last):\n  File \"a.py\"\ndjango.core.exceptions.DisallowedHost: Invalid HTTP_HOST header: 'x'.",
    ],
    ["a page is not found", "", "WARNING Not Found: /error.php"],
    ["a connection is lost once", "", "Error: read ECONNRESET"],
  ])("if %s", (_, earlier, later) => {
    const service = afterQuietRelease(usagePolicy(), earlier)
    service.log(later)
    service.wait(10 * minute)
    expect([service.story, service.status]).toEqual([[], expect.stringMatching(/^Live/)])
  })

  it("if a script sends requests that never worked", () => {
    const service = afterQuietRelease()
    service.respond = () => thrown
    service.use(10, [script], [save, unnamedEndpoint])
    expect(service.story).toEqual([])
  })

  it("if a user's mistake is refused and logged", () => {
    const service = afterQuietRelease()
    service.respond = () => ({ states: ["status:422"], logs: "ValidationError: the title is missing" })
    service.use(1, [1], [save], 5_000)
    service.respond = () => 200
    service.use(3, team, [save])
    expect(service.story).toEqual([])
  })

  it("hours after a script's failures, when other refusals have displaced them from the record", () => {
    const service = afterQuietRelease()
    service.respond = () => thrown
    service.use(3, [script], [save])
    service.wait(60 * minute)
    service.respond = () => ({ states: ["status:401"], isExplained: true })
    service.use(35, team, [note], 3_000)
    expect(service.story).toEqual([])
  })

  it("while the server's disk is full", () => {
    const service = afterQuietRelease()
    service.world.limits = { serverFaults: [{ server: "local", because: "the disk is full" }] }
    service.log(notSent)
    service.wait(2 * minute)
    service.world.limits = {}
    service.wait(2 * minute)
    expect(service.story).toEqual([])
  })

  it("during maintenance", () => {
    const service = afterQuietRelease()
    service.world.dispatch({ type: "start-maintenance", reason: "a new database" })
    service.log(notSent)
    service.wait(2 * minute)
    service.world.dispatch({ type: "end-maintenance", reason: "done" })
    service.wait(2 * minute)
    expect([service.region.maintenance, service.story]).toEqual([undefined, []])
  })

  it("if the logs of no earlier release were read, as after an upgrade or a restored backup", () => {
    const service = afterQuietRelease()
    service.record = { endpoints: {}, trials: {}, errors: {} }
    service.log(notSent)
    service.wait(2 * minute)
    expect(service.story).toEqual([])
  })

  it("for crashes during an announced outage, unless they continue after it", () => {
    const service = afterQuietRelease()
    const alert = { subject: "outage", state: "Down", topic: "halt", since: 0 } as const
    const announce = (type: "alert-raised" | "alert-ended") =>
      service.world.dispatch(
        { type: "status-changed", changes: [{ event: { type, alert }, because: "" }] },
        "immunity",
      )
    crash(service)
    announce("alert-raised")
    service.wait(3 * minute)
    announce("alert-ended")
    service.wait(3 * minute)
    expect([service.status, service.story]).toEqual([expect.stringMatching(/^Live/), []])
    crash(service)
    service.wait(2 * minute)
    expect(service.story).toEqual(["announced"])
  })

  it("during or after an outage that both releases share", () => {
    const service = afterQuietRelease()
    service.respond = () => ({ states: ["status:500"], logs: "OperationalError: the server is gone" })
    service.use(5, team, [save, note], 20_000)
    service.respond = () => 200
    service.use(4, team, [save, note])
    expect(service.story).toEqual(["diversion", "reported external", "ended"])
  })
})

describe("a new exception beside failing requests is announced or decided within ten failures", () => {
  /** Returns the failures until an operator is notified. A user opens the page every five seconds. */
  function failuresUntilNews(service: UsedService, endpoint: string, users: number): number {
    const isNews = (step: string): boolean => /announced|reported|rollback/.test(step)
    let failures = 0
    for (let request = 0; request < 200 && !service.story.some(isNews); request++)
      failures += service.use(1, [1 + (request % users)], [endpoint], 5_000)
    expect(service.story.some(isNews)).toBe(true)
    expect(service.status).not.toContain("No action")
    return failures
  }

  it.each([3, 12])("for one record in five, with %d users", (users) => {
    const service = afterQuietRelease()
    let requests = 0
    service.respond = (commit) => (++requests % 5 === 0 && commit === "b2" ? thrown : 200)
    expect(failuresUntilNews(service, note, users)).toBeLessThanOrEqual(10)
  })

  it("and is in the status from the second failure on", () => {
    const service = afterQuietRelease()
    service.respond = () => thrown
    service.use(1, [1, 2], ["GET /reports"], 10_000)
    expect([service.story, service.status]).toEqual([
      [],
      expect.stringMatching(/^Degraded.*2 failed requests/),
    ])
  })

  it.each(["GET /reports", unnamedEndpoint])("at %s, which the record lacks", (endpoint) => {
    const service = afterQuietRelease()
    service.respond = () => thrown
    expect(failuresUntilNews(service, endpoint, 3)).toBeLessThanOrEqual(10)
    expect(service.status).toContain(`beside 7 failed requests of 3 clients to ${endpoint}`)
  })
})
