import { between, chance, oneOf } from "../../incidents/chance.ts"
import { minute } from "../few-users/schedule.ts"
import { crash, type Runner, retriedJob, type Shop, type Trouble } from "./shop.ts"
import { scan } from "./user.ts"

/** The lines that `immunity init` writes for each shape, without the sandbox and the rehearsal. */
export const shapes = {
  web: { region: "size: 2, sticky: sessions", more: "" },
  "one-copy": { region: "size: 1, strategy: recreate", more: "" },
  worker: { region: "size: 2, sticky: sessions", more: 'processes: { worker: "node worker.js" }' },
} as const

export type Shape = keyof typeof shapes

/** When the trouble begins: with the release's first traffic, in the minutes after its rollout, or two hours after it. */
export const timings = ["during", "soon", "late"] as const

export type Timing = (typeof timings)[number]

export type Case = {
  readonly isBad: boolean
  readonly shapes: readonly Shape[]
  /** Absent: it may begin at any time. */
  readonly timings?: readonly Timing[]
  /** Begins the trouble, and returns the time for which it lasts. */
  readonly begin: (shop: Shop) => number
}

const all = Object.keys(shapes) as readonly Shape[]
const typeError = "TypeError: Cannot read properties of undefined (reading 'name')"

/** Half of the outages do not look like one in the log. */
const someOutageError = (): string =>
  chance(0.5) ? "Error: connect ECONNREFUSED 10.0.0.5:443" : "TypeError: fetch failed for the invoice"

const bad = (trouble: Trouble, only: readonly Shape[] = all): Case => ({
  isBad: true,
  shapes: only,
  begin(shop) {
    shop.trouble = (work, runner) => (runner.isNew ? trouble(work, runner) : undefined)
    return 20 * minute
  },
})

/** Trouble that lasts for between one and ten minutes. */
const passing = (troubleOf: (shop: Shop) => Trouble, only: readonly Shape[] = all): Case => ({
  isBad: false,
  shapes: only,
  begin(shop) {
    const duration = between(minute, 10 * minute)
    const end = Date.now() + duration
    const trouble = troubleOf(shop)
    shop.trouble = (work, runner) => (Date.now() < end ? trouble(work, runner) : undefined)
    return duration
  },
})

const failingJobs = bad(({ kind }) => (kind === "job" ? typeError : undefined), ["worker"])

const withoutReports = (isLinked: boolean): Case => ({
  isBad: isLinked,
  shapes: all,
  timings: ["during"],
  begin(shop) {
    shop.reports = { exists: false, isLinked }
    return 15 * minute
  },
})

/** A dependency is used by all work, or by one kind of it. */
function outage(fails: (runner: Runner) => boolean, kinds = ["page", "save", "all"]): Trouble {
  const error = someOutageError()
  const kind = oneOf(kinds)
  return (work, runner) => ((kind === "all" || kind === work.kind) && fails(runner) ? error : undefined)
}

export const cases: Readonly<Record<string, Case>> = {
  "broken save": bad(({ kind }) => (kind === "save" ? typeError : undefined)),
  "one page in five": bad((work) => (work.kind === "page" && work.record % 5 === 0 ? typeError : undefined)),
  "failing jobs": failingJobs,
  "a slow worker's jobs": {
    ...failingJobs,
    begin(shop) {
      shop.workerStartMs = 4.5 * minute
      return failingJobs.begin(shop)
    },
  },
  "crashing worker": bad(({ kind }) => (kind === "job" ? crash : undefined), ["worker"]),
  "crashing web": bad(({ kind }) => (kind === "job" ? undefined : crash)),
  "dead link": withoutReports(true),
  // Some pages fail on both releases and never recover. Then the release's own fault begins.
  "broken save in a long outage": {
    isBad: true,
    shapes: all,
    timings: ["soon", "late"],
    begin(shop) {
      const brokenAt = Date.now() + between(5 * minute, 15 * minute)
      shop.trouble = (work, { isNew }) => {
        if (work.kind === "page")
          return work.record % 3 === 0 ? "Error: connect ECONNREFUSED 10.0.0.5:443" : undefined
        return work.kind === "save" && isNew && Date.now() > brokenAt ? typeError : undefined
      }
      return 30 * minute
    },
  },

  "removed page": withoutReports(false),
  outage: passing(() => outage(() => true)),
  "outage with a worker": passing(() => outage(() => true, ["job", "all"]), ["worker"]),
  "outage that crashes the worker": passing(
    () =>
      ({ kind }) =>
        kind === "job" ? crash : undefined,
    ["worker"],
  ),
  "outage that crashes the web process": passing(
    () =>
      ({ kind }) =>
        kind === "job" ? undefined : crash,
  ),
  "outage of a new dependency": passing(() => outage(({ isNew }) => isNew)),
  "flaky dependency": passing(() => {
    const rate = between(0.05, 0.6)
    return outage(() => chance(rate))
  }),
  "broken pool": {
    isBad: false,
    shapes: all,
    begin(shop) {
      let broken: Runner | undefined
      shop.trouble = (_, runner) => {
        if (runner.isNew) broken ??= runner
        return runner === broken ? "Error: Connection terminated unexpectedly" : undefined
      }
      return 5 * minute
    },
  },
  // Every process, of either release, fails most pages until its cache is warm: now, and again after each start.
  "cold cache": passing(() => {
    const flushedAt = Date.now()
    const warmUp = between(10_000, 90_000)
    return ({ kind }, { startedAt }) => {
      const coldness = 1 - (Date.now() - Math.max(flushedAt, startedAt)) / warmUp
      return kind === "page" && chance(1.5 * coldness) ? "Error: the price list is not loaded" : undefined
    }
  }),
  "one job with five retries": {
    isBad: false,
    shapes: ["worker"],
    begin(shop) {
      shop.trouble = (work) => (work.kind === "job" && work.type === retriedJob ? typeError : undefined)
      shop.enqueue(retriedJob)
      return 8 * minute
    },
  },
  "new type of job": passing(
    (shop) => {
      shop.newJobType = "reminder"
      return () => undefined
    },
    ["worker"],
  ),
  scanner: passing(() => {
    void scan(Date.now() + between(minute, 5 * minute))
    return () => undefined
  }),
}
