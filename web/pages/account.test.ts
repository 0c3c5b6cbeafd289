import { expect, it, vi } from "vitest"
import { accountView } from "../../src/api/views/account.ts"
import { printRollout } from "../../src/cli/print.ts"
import type { Gap, Hint } from "../../src/core/model/finding.ts"
import type { DifferingPath, Verdict } from "../../src/core/model/verdict.ts"
import { emptied, tried, trying } from "../../src/core/rollout/migration.fixture.ts"
import { crashCount } from "../../src/core/state/crashes.ts"
import { notificationsFor } from "../../src/engine/notifications.ts"
import { oneRegion } from "../../src/testing/core-scenarios.ts"
import { CoreWorld, verdict } from "../../src/testing/core-world.ts"
import { pageProps } from "../../test/support/page-props.ts"
import { pages } from "../pages.tsx"

const notify = [{ webhook: "https://a.example", on: ["rollback", "halt", "success"] as const }]
const signals = { enabled: ["endpoints", "memory_growth"], inspected: ["content"], accept: [] } as const

function secondRelease(more = {}) {
  const policy = oneRegion({ notify, signals, ...more }, { bake: 60_000 })
  const world = new CoreWorld()
  world.push("a", policy)
  world.allTheWay()
  world.push("b", policy)
  world.settle()
  return world
}

function evaluate(
  world: CoreWorld,
  verdicts: readonly Verdict[],
  more: { gaps?: Gap[]; hints?: Hint[] } = {},
) {
  const stage = world.measures()[0]?.stage ?? expect.unreachable()
  const fact = { rollout: 2, stage, verdicts, sourceBroken: false, observed: 600_000, evidence: "e", ...more }
  world.dispatch({ type: "evaluated", ...fact }, "immunity")
  world.settle()
}

/** The three places that explain a rollout, after it has gone through `act`. */
function surfaces(world: CoreWorld, act: () => void, harm = { requests: 545, bad: 1, milliseconds: 9_000 }) {
  const [state, since] = [world.state, world.events.length]
  act()
  const props = pageProps(world.state, world.now)
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true)
  printRollout(props.rollout, [{ message: "TypeError: total is not a function", count: 4, isNew: true }])
  const why = write.mock.calls.map(([chunk]) => chunk).join("")
  write.mockRestore()
  const facts = { harm, tests: [] }
  return {
    why,
    page: pages.render("rollout", props),
    notices: notificationsFor(state, world.events.slice(since)).map(({ text }) => text),
    impact: accountView(world.state, world.state.rollouts[2] ?? expect.unreachable(), facts).impact,
  }
}

const lostPrice = (endpoint: string): DifferingPath => ({
  ...{ endpoint, path: "body.price", variant: "missing", state: "proven", structural: false },
  ...{ raw: 17, noise: 0, confirmed: 0, because: `${endpoint}: 17 of 17 responses lacked body.price` },
})
const contentVerdict = (paths: readonly DifferingPath[], metric = "content") =>
  verdict("worse", false, { metric, because: paths[0]?.because ?? "", paths })

it("a release that passed has the checks and the gaps of all its stages", () => {
  const world = secondRelease()
  const tooShort: Gap = { signal: "memory_growth", coverage: "too-little-data", because: "too short" }
  const { why, page, notices } = surfaces(world, () => {
    const endpoints = verdict("ok", false, {
      metric: "endpoints",
      because: "8 endpoints",
      canary: { value: 0, samples: 90 },
    })
    const rare: Gap = { ...tooShort, signal: "endpoints", subject: "PUT /api/user", because: "3 requests" }
    while (world.measures()[0]?.stage === "shifting") evaluate(world, [endpoints], { gaps: [rare, tooShort] })
    evaluate(world, [verdict("ok", true)], { gaps: [{ ...tooShort, signal: "endpoints" }, tooShort] })
  })
  expect(why).toMatch(/Not checked\n +PUT \/api\/user: 3 requests\n +memory_growth: too short\n/)
  expect(why).toMatch(/Checked\n +shifting +endpoints: 8 endpoints\n +baking +error_rate: it is ok\n/)
  expect(page).toContain("<strong>PUT /api/user</strong>: 3 requests")
  expect(notices).toEqual([
    expect.stringContaining("Not checked: PUT /api/user (3 requests); memory_growth (too short)"),
  ])
})

it("a halted release has each finding with its own entry, first on the page, and a lower bound of its impact", () => {
  const world = secondRelease()
  const paths = ["GET /a", "GET /b", "GET /c"].map(lostPrice)
  const { why, page, notices, impact } = surfaces(world, () =>
    evaluate(world, [contentVerdict(paths), verdict("ok", false, { metric: "log_errors" })], {
      hints: [{ signal: "log_errors", because: "a hint" }],
    }),
  )
  const entries = paths.map(({ endpoint }) => `'${endpoint} body.price=missing'`).join(" ")
  expect(why).toContain(`immunity accept papi#2 ${entries} --reason WHY`)
  expect(why).toContain("at every endpoint, also unlisted ones, use the entry: body.price=missing")
  expect(why).not.toContain("log_errors: it is ok")
  expect(why).toContain("TypeError: total is not a function (4 times)")
  expect(page).toMatch(
    /Findings.*value="GET \/b body.price=missing".*Incident summary.*<details class="card folded"/s,
  )
  expect(notices[0]).toContain(`Also found: ${paths[1]?.because}; ${paths[2]?.because}; a hint`)
  expect(impact).toContainEqual({ label: "Requests affected", value: "At least 51 of 545" })
})

it("the suggested command leaves out a change that may expose private data, and says so", () => {
  const world = secondRelease()
  const cached = (endpoint: string, variant: string) => ({
    ...lostPrice(endpoint),
    path: "header cache-control",
    variant,
  })
  const paths = [cached("GET /account", "shared"), cached("GET /about", "uncached")]
  const { why, page } = surfaces(world, () => evaluate(world, [contentVerdict(paths)]))
  expect(why).toContain("accept papi#2 'GET /about header cache-control=uncached' --reason WHY")
  expect(why).toContain("'GET /account header cache-control=shared' may expose private data")
  expect(page).toContain("May expose private data")
})

it("after a failed rehearsal, why gives the reason once and does not suggest itself", () => {
  const world = secondRelease({
    rehearsal: { paths: [], deny: [], accept: [], signals: { content: true, protection: true } },
  })
  const found = { ...lostPrice("GET /a"), structural: true }
  const { why } = surfaces(world, () =>
    evaluate(world, [{ ...contentVerdict([found], "rehearsal"), critical: true }]),
  )
  expect(why.split(found.because ?? "")).toHaveLength(2)
  expect(why).toContain("Push a fix.")
  expect(why).not.toContain("immunity why")
})

it("a crashing canary is rolled back for its crashes, not for missing monitoring", () => {
  const world = secondRelease()
  const { why } = surfaces(world, () => {
    while (crashCount(world.state.rollouts[2]) < 2) {
      for (const { id, release } of world.instances("prod")) if (release.startsWith("b")) world.crash(id)
      world.settle()
      world.now += 5_000
    }
    evaluate(world, [verdict("nodata", true)])
  })
  expect(why).toMatch(/its instances crashed \d times: .*exit code 1/)
  expect(why).not.toContain("monitoring")
})

/** The titles of the sections that are not folded, on a page with a logged error and a chart for each signal. */
function sectionsOf({ state, now }: CoreWorld): readonly string[] {
  const props = pageProps(state, now)
  const charts = [{ title: "a chart", unit: "%", times: [1, 2], lines: [], markers: [] }]
  const page = pages.render("rollout", {
    ...props,
    errors: [{ message: "TypeError: total is not a function", count: 4, isNew: true }],
    signals: { ...props.signals, rows: props.signals.rows.map((row) => ({ ...row, charts })) },
  })
  return [...page.matchAll(/<section class="card"><div class="spread"><h2>(.*?)(?: since \w+)?</g)].map(
    ([, title = ""]) => title,
  )
}

const gaps: Gap[] = [{ signal: "memory_growth", coverage: "too-little-data", because: "too short" }]

it.each([
  ["rolled-back", true],
  ["holding", false],
])("the page of a rollout that is %s begins with the cause", (phase, critical) => {
  const world = secondRelease()
  const verdicts = [
    verdict("ok", false, { metric: "latency" }),
    verdict("worse", critical, { metric: "orders" }),
  ]
  evaluate(world, verdicts, { gaps })
  expect(world.state.rollouts[2]?.phase.name).toBe(phase)
  expect(sectionsOf(world).slice(0, 6)).toEqual([
    "Findings",
    "Failing signal",
    "Errors in the logs",
    "Changes",
    "Incident summary",
    "Not checked",
  ])
})

it("the page of a rollout that is halted in the queue begins with the cause", () => {
  const { world, end } = trying()
  end(tried("unknown", emptied))
  expect(sectionsOf(world).slice(0, 4)).toEqual([
    "Findings",
    "Errors in the logs",
    "Changes",
    "Migration trial",
  ])
})

it("the page of a promoted release begins with what was not checked", () => {
  const { world, end, save, latest } = trying()
  end({ kind: "failed", because: "the copy failed" })
  save()
  expect(latest().phase.name).toBe("succeeded")
  expect(sectionsOf(world).slice(0, 2)).toEqual(["Not checked", "Migration trial"])
})
