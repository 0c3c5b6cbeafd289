import { unreachable } from "../../../src/core/model/unreachable.ts"
import { sleep } from "../../../src/testing/wait.ts"
import { between } from "../../incidents/chance.ts"
import type { Situation, TrackerCase } from "../../incidents/tracker-case.ts"
import { skipTime } from "../virtual/time.ts"
import type { Deployment, Release } from "./deployment.ts"

export const timings = ["in-use", "ten-minutes", "weekend"] as const
export type Timing = (typeof timings)[number]

export type Scheduled = Release & {
  /** The push, or the end of the pause in which it happened. Undefined during that pause. */
  usedFrom(): number | undefined
}

export const minute = 60_000
const hour = 60 * minute

/** Pushes the commit. The rest of the pause and the case's situation then proceed in the background. */
export async function pushAt(timing: Timing, of: TrackerCase, deployment: Deployment): Promise<Scheduled> {
  const { presence } = deployment.traffic
  presence.isAway = timing !== "in-use"
  if (presence.isAway) await sleep(20_000)
  const release = await deployment.push(of)
  let usedFrom: number | undefined
  const proceed = async (): Promise<void> => {
    const isOvernight = of.situation === "sessions expire overnight"
    if (isOvernight) await passNight(timing, deployment)
    else if (timing === "weekend") await passWeekend()
    else if (timing === "ten-minutes") await sleep(10 * minute)
    const returnMs = isOvernight || timing === "weekend" ? 5 * minute : minute
    Object.assign(presence, { isAway: false, returnMs })
    usedFrom = Date.now()
    if (of.situation) await begin(of.situation, deployment)
  }
  presence.hasOpenTabs = false
  void proceed()
  return { ...release, usedFrom: () => usedFrom }
}

/**
 * Only the first 70 and the last 2 minutes of the 60 hours are replayed, which covers the rollout and the end of
 * `keepFor`. In between, the clocks jump: no timer fires, and the webhook sends nothing.
 */
async function passWeekend(): Promise<void> {
  await sleep(70 * minute)
  skipTime(60 * hour - 72 * minute)
  await sleep(2 * minute)
}

/** Replays 15 minutes before and after the sessions expire, in which two thirds of the tabs keep polling. */
async function passNight(timing: Timing, { traffic, database }: Deployment): Promise<void> {
  if (timing === "in-use") await sleep(5 * minute)
  Object.assign(traffic.presence, { isAway: true, hasOpenTabs: true })
  await sleep(15 * minute)
  skipTime(timing === "weekend" ? 60 * hour : 14 * hour)
  database.sessions.clear()
  await sleep(15 * minute)
}

async function begin(situation: Situation, { traffic, database }: Deployment): Promise<void> {
  const fail = async (dependency: string): Promise<void> => {
    await sleep(between(0, 4 * minute))
    database.failing.add(dependency)
    await sleep(between(2 * minute, 5 * minute))
    database.failing.delete(dependency)
  }
  await sleep(between(10_000, minute))
  switch (situation) {
    case "mistyped password":
      return traffic.mistypePassword(5)
    case "sessions expire overnight":
      return
    case "database outage":
      return fail("postgres")
    case "search outage":
      return fail("search")
    case "script without a session":
      return traffic.callWithoutSession()
    case "script with malformed JSON":
      return traffic.sendMalformedJson()
    case "scan":
      return traffic.scan()
    case "new colleague":
      return traffic.addUser()
    default:
      return unreachable(situation)
  }
}
