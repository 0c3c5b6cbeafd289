import { sleep } from "../../src/testing/wait.ts"
import { Users } from "../live/users.ts"
import { apps, bad, bystanders, type Fleet, good, secondsUntil, shop } from "./fleet.ts"
import { limitCpu } from "./limit-cpu.ts"

type Phases = Readonly<Record<string, string>>

/** A duration is null if the event did not occur within two minutes. */
type UnderLimit = {
  readonly rollbackSeconds: number | null
  /** The share of samples in which the server counted as unreachable, or had another problem. */
  readonly degradedPercent: number
  readonly phasesAtEndOfLimit: Phases
}

export type Overload = UnderLimit & {
  /** Until no application reports a problem or lacks an instance, and all bystanders are being analyzed. */
  readonly recoverySeconds: number | null
  readonly outcomes: Phases
}

const judged = [good, ...bad]
const stopped = ["rolled-back", "halted"]

/** One good and four bad releases are pushed as the limit begins, beside fourteen canaries. */
export async function measureOverload(fleet: Fleet, percent: number, seconds: number): Promise<Overload> {
  const users = apps.map((app) => new Users(fleet.portOf(app), judged.includes(app) ? 20 : 2))
  try {
    for (const app of bystanders) fleet.release(app)
    await fleet.awaitPhase(bystanders, 2, "shifting")
    const lift = limitCpu((await fleet.pids()).agent, percent)
    const limited = await underLimit(fleet, seconds).finally(lift)
    const recoverySeconds = await secondsUntil(async () => (await unrecoveredIn(fleet)).length === 0, 120)
    if (recoverySeconds === null) console.error((await unrecoveredIn(fleet)).join("\n"))
    const ends = [...stopped, "succeeded", "failed"]
    await secondsUntil(
      async () => Object.values(await phasesOf(fleet)).every((one) => ends.includes(one)),
      480,
    )
    return { ...limited, recoverySeconds, outcomes: await phasesOf(fleet) }
  } finally {
    for (const one of users) one.leave()
  }
}

export const meetsTargets = ({ rollbackSeconds, recoverySeconds, outcomes }: Overload): boolean =>
  (rollbackSeconds ?? Number.NaN) <= 15 &&
  (recoverySeconds ?? Number.NaN) <= 60 &&
  outcomes[good.name] === "succeeded" &&
  bad.every(({ name }) => stopped.includes(outcomes[name] ?? ""))

async function underLimit(fleet: Fleet, seconds: number): Promise<UnderLimit> {
  const { plane } = fleet.cluster
  for (const app of judged) fleet.release(app)
  let degraded = 0
  for (let second = 0; second < seconds; second++) {
    const [{ problems }] = await Promise.all([plane.app(shop.name), sleep(1_000)])
    if (problems.some(({ informational }) => !informational)) degraded++
  }
  const isRolledBack = async (): Promise<boolean> => {
    const read = async (): Promise<string> => (await fetch(`http://127.0.0.1:${fleet.portOf(shop)}/`)).text()
    return (await Promise.all(Array.from({ length: 10 }, read))).every((release) => release === "one")
  }
  const [rollbackSeconds] = await Promise.all([
    secondsUntil(isRolledBack, 120),
    plane.call("POST", `/v1/apps/${shop.name}/rollback`, { reason: "benchmark" }),
  ])
  const degradedPercent = Math.round((100 * degraded) / seconds)
  return { rollbackSeconds, degradedPercent, phasesAtEndOfLimit: await phasesOf(fleet) }
}

async function unrecoveredIn(fleet: Fleet): Promise<readonly string[]> {
  const found: string[] = []
  for (const app of apps) {
    const { problems, regions, sentence } = await fleet.cluster.plane.app(app.name)
    const isHeld = bystanders.includes(app) && (await fleet.phaseOf(app, 2)) !== "shifting"
    if (
      isHeld ||
      problems.some(({ informational }) => !informational) ||
      regions.some(({ ready, size }) => ready < size)
    )
      found.push(`${app.name}: ${sentence} ${JSON.stringify(problems)}`)
  }
  return found
}

const phasesOf = async (fleet: Fleet): Promise<Phases> =>
  Object.fromEntries(await Promise.all(judged.map(async (app) => [app.name, await fleet.phaseOf(app, 2)])))
