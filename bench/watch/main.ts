/**
 * Releases a good commit every day into recorded production noise, and counts experiments and rollbacks:
 * node bench/watch/main.ts NAB/data [--days 1000] [--seed 1] [--crashes]
 */
import { parseArgs } from "node:util"
import { chanceFrom } from "../../src/core/judge/fixtures.ts"
import { tick, WatchedService, watchedPolicy } from "../../src/engine/history/watched-service.fixture.ts"
import { crash, type Habit, habits } from "./crashes.ts"
import { day, type Noise, noisesIn, outagesIn } from "./noise.ts"

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    days: { type: "string", default: "1000" },
    seed: { type: "string", default: "1" },
    crashes: { type: "boolean", default: false },
  },
})
const [folder] = positionals
const [days, seed] = [Number(values.days), Number(values.seed)]
if (folder === undefined) throw new Error("Name the folder data of github.com/numenta/NAB.")
if (!(days > 0 && Number.isInteger(seed))) throw new Error("--days and --seed must be whole numbers.")

type Result = {
  days: number
  promoted: number
  "rolled back late": number
  "stopped in rollout": number
  /** The ordinary analysis ran out of evidence. */
  inconclusive: number
  "experiments: noise": number
  "experiments: outages": number
}

function simulate(noise: Noise, habit: Habit | undefined, length: number, random: () => number): Result {
  const service = new WatchedService(random)
  const { world } = service
  const start = world.now
  const outages = outagesIn(length, random)
  let isOutage = false
  let slowdown = 1
  const promoted = new Set<number>()
  const follow = (): boolean => {
    const at = world.now - start
    isOutage = outages.some(({ from, to }) => from <= at && at < to)
    slowdown = noise.slowdown(at)
    service.requestsPerSecond = noise.rate(at)
    if (habit && world.region("prod")) crash(service, habit, isOutage, random)
    return false
  }
  service.latency = noise.latency
  service.behaviour = () => ({ errors: isOutage ? 1 : noise.errors, slowdown })
  const result: Result = {
    days: length,
    promoted: 0,
    "rolled back late": 0,
    "stopped in rollout": 0,
    inconclusive: 0,
    "experiments: noise": 0,
    "experiments: outages": 0,
  }
  for (let i = 0; i <= length; i++) {
    // Each release is pushed at another time of the day. The first has no predecessor, and is not counted.
    const before = i === 0 ? 0 : tick * Math.floor((random() * day) / 2 / tick)
    service.run(before, follow)
    for (const { id } of world.state.locks)
      world.dispatch({ type: "unlock", lock: id, reason: "next", preventive: undefined })
    world.push(`${i.toString(16).padStart(4, "0")}f`, watchedPolicy())
    world.turn(0)
    service.run(day - before, follow)
    for (const { at, event, because } of world.events.splice(0)) {
      if (event.type === "rollout-succeeded") promoted.add(event.rollout)
      if (event.type === "rollout-succeeded" && i > 0) result.promoted++
      if (event.type === "abort-started" && event.automatic) {
        const isLate = promoted.has(event.rollout)
        result[
          isLate ? "rolled back late" : event.then === "not-proven" ? "inconclusive" : "stopped in rollout"
        ]++
        console.error(`${noise.name}, day ${i}: ${event.then}: ${because}`)
      }
      if (
        event.type !== "experiment-started" ||
        !world.state.rollouts[event.rollout]?.experiments?.includes(at)
      )
        continue
      const hasOutage = outages.some(({ from, to }) => from <= at - start && at - start < to + 60_000)
      result[hasOutage ? "experiments: outages" : "experiments: noise"]++
    }
  }
  return result
}

const noises = noisesIn(folder)
const results = Object.fromEntries(
  noises.map((noise, i) => {
    const habit = values.crashes ? habits[i % habits.length] : undefined
    return [
      habit ? `${noise.name}, ${habit.name}` : noise.name,
      simulate(noise, habit, Math.ceil(days / noises.length), chanceFrom(seed * 1_000 + i)),
    ]
  }),
)
const total = (key: keyof Result): number =>
  Object.values(results).reduce((sum, result) => sum + result[key], 0)
const experiments = total("experiments: noise") + total("experiments: outages")
console.table(results)
console.log(
  `${total("days")} days: ${total("promoted")} promoted, ${total("rolled back late")} rolled back late, ${total("stopped in rollout")} stopped in their rollout, ${total("inconclusive")} inconclusive; ` +
    `${(experiments / total("days")).toFixed(3)} experiments per day (${total("experiments: noise")} from noise, ${total("experiments: outages")} from outages)`,
)
if (total("rolled back late") > 0) process.exitCode = 1
