import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { lastDrillNumber } from "../evolve/evolve-drill.ts"
import { cancelDrill, endDrill } from "../instances/cancel-drill.ts"
import { refusedIn } from "../instances/capacity.ts"
import { placeFor } from "../instances/servers.ts"
import { backupTest, backupTimeout } from "../model/backups.ts"
import type { RegionName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Drill, Region } from "../state/application.ts"
import type { JobOutcome } from "../state/input.ts"
import { drillPlace } from "../state/places.ts"
import { regionPolicy, type TestRun } from "../state/rollout.ts"
import { isWithin, whyNotIdle } from "./idle.ts"

/** Crashes after which a rebuild counts as failed. */
const maxCrashes = 3

/** The pause after a drill that gave way. */
const againAfter = 3_600_000

/** Builds and tests a temporary copy of a region. Yields to real work, and always stops its instances. */
export function rehearse(draft: Draft): void {
  const { drill } = draft.state
  if (!drill) return startIfDue(draft)
  if (drill.result) return clear(draft, drill)
  const disturbed = whyNotIdle(draft)
  if (disturbed) return cancelDrill(draft, disturbed)
  const refused = refusedIn(draft, drill.place, drill.pool)
  if (refused) return cancelDrill(draft, `not enough capacity: ${refused}`)
  const wrong = whatWentWrong(draft, drill)
  if (wrong) return endDrill(draft, drill, "failed", wrong)
  rebuild(draft, drill)
  if (drill.readyAt === undefined) return
  if (drill.tests.every(({ passed }) => passed === true))
    endDrill(draft, drill, "passed", `${drill.region} was rebuilt from its images and passed its tests`)
}

/** Starts a drill at an operator's request. */
export function requestDrill(
  draft: Draft,
  name: RegionName | undefined,
  reason: string,
): Refusal | undefined {
  const { state } = draft
  const region =
    name === undefined
      ? (state.regions.find(({ policy, stable }) => policy.production && stable !== undefined) ??
        state.regions.find(({ stable }) => stable !== undefined))
      : draft.region(name)
  if (!region) return refuse("unknown", `${state.app} has no region ${name ?? "with a live release"}`)
  if (region.stable === undefined)
    return refuse("wrong-phase", `${region.name} has no live release to rebuild; deploy one first`)
  if (draft.rollout(region.stable)?.strategy === "recreate")
    return refuse(
      "not-allowed",
      `${region.name} uses strategy: recreate, so no second set of instances may run; choose another region`,
    )
  if (state.drill)
    return refuse(
      "wrong-phase",
      `drill ${state.drill.number} is in progress in ${state.drill.region}; wait for it to finish`,
    )
  const disturbed = whyNotIdle(draft)
  if (disturbed) return refuse("wrong-phase", `cannot start a drill now: ${disturbed}`)
  start(draft, region, reason)
  return undefined
}

/** Records the end of a test on the rebuilt region. */
export function drillTestEnded(draft: Draft, job: string, outcome: JobOutcome): void {
  const { drill } = draft.state
  const test = drill?.tests.find((run) => run.job === job && run.passed === undefined)
  if (!drill || !test) return
  const passed = outcome.kind === "passed"
  const how = outcome.kind === "failed" ? `failed: ${outcome.because}` : "ended"
  draft.conclude(
    { type: "drill-test-ended", drill: drill.number, job, passed },
    `test ${test.name} ${passed ? "passed" : how}`,
  )
}

/** When the region's next drill may begin without a command; undefined: never. */
export function nextDrillAt(app: Application, region: Region): Instant | undefined {
  const rollout = region.stable === undefined ? undefined : app.rollouts[region.stable]
  const policy = rollout?.policy.drill
  if (!rollout || !policy || !regionPolicy(rollout).production || rollout.strategy === "recreate")
    return undefined
  const mine = (app.drills ?? []).filter((known) => known.region === region.name)
  const completed = mine.find(({ kind }) => kind !== "gave-way")
  const since = completed ? completed.endedAt + policy.every : 0
  return Math.max(since, (mine[0]?.endedAt ?? 0) + (mine[0] ? Math.min(againAfter, policy.every) : 0))
}

function startIfDue(draft: Draft): void {
  const { state, at, limits } = draft
  const due = state.regions.flatMap((region) => {
    const next = nextDrillAt(state, region)
    return next !== undefined && at >= next ? [{ region, next }] : []
  })
  // The longest overdue region first; before any drill, the order of the regions decides.
  const [first] = due.sort((a, b) => a.next - b.next)
  const rollout = first?.region.stable === undefined ? undefined : draft.rollout(first.region.stable)
  if (!first || !isWithin(rollout?.policy.drill?.between, at, limits.local)) return
  if (whyNotIdle(draft) === undefined) start(draft, first.region, undefined)
}

function start(draft: Draft, { name, stable }: Region, reason: string | undefined): void {
  const rollout = stable === undefined ? undefined : draft.rollout(stable)
  if (!rollout) return
  const event = {
    type: "drill-started",
    drill: lastDrillNumber(draft.state) + 1,
    region: name,
    release: rollout.release,
    pool: rollout.number,
  } as const
  if (reason === undefined) draft.conclude(event, "a scheduled drill is due and the application is idle")
  else draft.add(event, reason)
}

const instancesOf = ({ place }: Drill) => Object.values(place.instances)

/** Requests missing instances; the tests begin when all are healthy. */
function rebuild(draft: Draft, drill: Drill): void {
  const { size, servers, tests } = drill.place.policy
  const live = instancesOf(drill).filter(({ retired }) => !retired)
  const healthy = live.filter(({ state, condemned }) => state === "ready" && !condemned).length
  if (drill.readyAt === undefined && healthy >= size) {
    const runs = tests.map(
      (name): TestRun => ({
        name,
        job: `${draft.state.app}-test-d${drill.number}-${drill.region}-${name}`,
        passed: undefined,
      }),
    )
    if (draft.limits.hasBackup?.())
      runs.push({ name: backupTest, job: `${draft.state.app}-backup-d${drill.number}`, passed: undefined })
    const took = Math.round((draft.at - drill.at) / 100) / 10
    draft.conclude(
      { type: "drill-ready", drill: drill.number, tests: runs },
      `${size} instances were healthy after ${took}s`,
    )
    return
  }
  for (let missing = size - live.length; missing > 0; missing--) {
    const place = draft.state.drill?.place
    const server = place && placeFor(draft.state, place, drill.pool, servers)
    if (!place || server === undefined) return
    draft.conclude(
      {
        type: "instance-requested",
        region: place.name,
        instance: `${draft.state.app}-${drill.region}-d${drill.number}-${place.nextSerial}`,
        pool: drill.pool,
        server,
        step: 0,
        replaces: undefined,
      },
      "needed for the drill's copy of the region",
    )
  }
}

function whatWentWrong(draft: Draft, drill: Drill): string | undefined {
  const failed = drill.tests.find(({ passed }) => passed === false)
  if (failed?.name === backupTest) return "the newest backup could not be restored"
  if (failed) return `test ${failed.name} failed on the temporary copy`
  if (drill.crashes >= maxCrashes) return `its instances crashed ${drill.crashes} times`
  if (draft.at < drillDeadline(draft.state, drill)) return undefined
  const ready = instancesOf(drill).filter(({ state, retired }) => state === "ready" && !retired).length
  return drill.readyAt === undefined
    ? `only ${ready} of ${drill.place.policy.size} instances became healthy before the deadline`
    : "its tests did not finish before the deadline"
}

/** The time limit of the drill's present phase. */
export function drillDeadline(app: Application, drill: Drill): Instant {
  const { deadline, tests } = drill.place.policy
  if (drill.readyAt === undefined) return drill.at + deadline
  const known = app.rollouts[drill.pool]?.policy.tests ?? []
  const longest = known.reduce((sum, { name, timeout }) => sum + (tests.includes(name) ? timeout : 0), 0)
  const isRestoring = drill.tests.some(({ name, passed }) => name === backupTest && passed === undefined)
  return drill.readyAt + deadline + longest + (isRestoring ? backupTimeout : 0)
}

/** Ends instances by the usual handshake; those on a lost server end when it is back. */
function clear(draft: Draft, drill: Drill): void {
  const left = instancesOf(drill)
  for (const { id, retired } of left) {
    if (retired) continue
    const because = "the drill is over"
    draft.conclude(
      { type: "instance-retired", region: drillPlace(drill.region), instance: id, because },
      because,
    )
  }
  if (left.length === 0)
    draft.conclude(
      { type: "drill-cleared", drill: drill.number, region: drill.region },
      "all drill instances have stopped",
    )
}
