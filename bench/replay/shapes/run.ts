import { stableIn } from "../../../src/core/state/places.ts"
import { isExperimenting } from "../../../src/core/state/suspicion.ts"
import { sleep } from "../../../src/testing/wait.ts"
import { between } from "../../incidents/chance.ts"
import { app, type ControlPlane, port, startControlPlane } from "../control-plane.ts"
import { minute } from "../few-users/schedule.ts"
import { Repository } from "../repository.ts"
import { outcomeOf } from "../rollout.ts"
import { skipTime } from "../virtual/time.ts"
import { cases, type Shape, shapes, type Timing } from "./cases.ts"
import { Shop } from "./shop.ts"
import { type Failures, User } from "./user.ts"

export type Task = {
  readonly name: string
  readonly shape: Shape
  readonly timing: Timing
  readonly users: number
  readonly seed: number
}

export type Result = Failures & {
  readonly isStopped: boolean
  /** The new release has been stopped, and the previous one serves alone. */
  readonly isRolledBack: boolean
  readonly jobs: number
  readonly discardedJobs: number
  readonly repeats: number
  /** From the beginning of the trouble until the release was stopped, or the run ended. */
  readonly seconds: number
  /** The steps, reports and ends of all suspicions. */
  readonly story: readonly string[]
  readonly status: string
}

const secondsPerJob = 10

const configOf = (shape: Shape): string => `version: 1
app: ${app}
start: node server.js
run: { config: env, keepFor: 1h }
${shapes[shape].more}
regions:
  - { name: production, listen: ${port}, trustedProxies: [127.0.0.1], ${shapes[shape].region} }
`

/** Releases a second commit among users, lets one case happen, and gives no command. */
export async function run({ name, shape, timing, users }: Task): Promise<Result> {
  const { isBad, begin } = cases[name] ?? {}
  const repository = new Repository()
  repository.commit("First", { "immunity.yaml": configOf(shape) })
  const first = await repository.head()
  const shop = new Shop()
  await using plane = await startControlPlane(
    repository,
    (commit, command) => shop.programOf(commit !== first, command),
    { measureMs: 10_000, pollsSlowly: true },
  )
  await sleep(20_000)
  const failures = { pages: 0, saves: 0 }
  for (let number = 1; number <= users; number++) void new User(number, failures).run()
  if (shape === "worker") void queueJobs(shop)
  await Promise.all([succeeded(plane, 1), sleep((users < 3 ? 12 : 5) * minute)])

  repository.commit("Second", { "server.js": "changed" })
  if (timing === "during") await until(() => plane.state().rollouts[2]?.hadTraffic, 5 * minute)
  else await succeeded(plane, 2)
  if (timing === "soon") await sleep(between(0, 2 * minute))
  if (timing === "late") await passTwoHours(isBad ? 15 * minute : 2 * minute)

  Object.assign(failures, { pages: 0, saves: 0 })
  const beganAt = Date.now()
  await until(() => isStopped(plane), begin?.(shop) ?? 0)
  const isOpen = (): boolean => {
    const rollout = plane.state().rollouts[2]
    return rollout?.phase.name !== "succeeded" || isExperimenting(rollout)
  }
  await until(() => isStopped(plane) || !isOpen(), 15 * minute)
  const seconds = Math.round((Date.now() - beganAt) / 1_000)
  // Requests may still fail until the rollback is complete.
  if (isStopped(plane)) await sleep(minute)
  return {
    ...failures,
    isStopped: isStopped(plane),
    isRolledBack: isStopped(plane) && servesAlone(plane, first),
    jobs: shop.failedJobs,
    discardedJobs: shop.discardedJobs,
    repeats: shop.repeats,
    seconds,
    story: storyOf(plane),
    status: plane.sentence(),
  }
}

async function queueJobs(shop: Shop): Promise<never> {
  for (;;) {
    await sleep(-1_000 * secondsPerJob * Math.log(1 - Math.random()))
    shop.enqueue("invoice")
  }
}

/** Replays only the first and the last minutes. In between, the clocks jump and the previous release stops. */
async function passTwoHours(useMs: number): Promise<void> {
  await sleep(useMs)
  skipTime(119 * minute - useMs)
  await sleep(minute)
}

async function until(isOver: () => unknown, limitMs: number): Promise<void> {
  for (const end = Date.now() + limitMs; !isOver() && Date.now() < end; ) await sleep(2_000)
}

async function succeeded(plane: ControlPlane, rollout: number): Promise<void> {
  const outcome = await outcomeOf(plane, rollout)
  if (outcome !== "succeeded") throw new Error(`rollout ${rollout} ended as ${outcome}: ${plane.sentence()}`)
}

function isStopped(plane: ControlPlane): boolean {
  const { locks, rollouts } = plane.state()
  return locks.length > 0 || ["not-proven", "failed"].includes(rollouts[2]?.phase.name ?? "")
}

function servesAlone(plane: ControlPlane, commit: string): boolean {
  const state = plane.state()
  return state.regions.every(
    (region) => stableIn(state, region)?.release === commit && region.weights[region.stable ?? 0] === 100,
  )
}

const storyOf = ({ events }: ControlPlane): readonly string[] =>
  events.flatMap(({ event }) => {
    if (event.type === "experiment-started") return event.experiment
    if (event.type === "repeat-ended") return `repeats ${event.outcome}`
    if (event.type === "harm-reported") return `reported ${event.cause}`
    if (event.type === "rollout-succeeded" && event.rollout === 2) return "succeeded"
    return event.type === "suspicion-ended" ? "ended" : event.type === "locked" ? "locked" : []
  })
