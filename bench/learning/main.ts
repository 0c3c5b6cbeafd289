/**
 * A year of 300 rollouts with a known truth, many times over: node bench/learning/main.ts [--years 400]
 * [--seed 1] [--json]
 */
import { parseArgs } from "node:util"
import { chanceFrom } from "../../src/core/judge/fixtures.ts"
import { grantedShare } from "./automation.ts"
import { ranksOf } from "./mining.ts"
import { replaySpeed } from "./replay.ts"
import { ledgerErrors } from "./year.ts"

const { values } = parseArgs({
  options: {
    years: { type: "string", default: "400" },
    seed: { type: "string", default: "1" },
    json: { type: "boolean", default: false },
  },
})
const years = Number(values.years)
if (!(years >= 1)) throw new Error(`--years must be a number from 1 on, not "${values.years}"`)
const random = chanceFrom(Number(values.seed))

const meanOf = (all: readonly number[]): number => all.reduce((sum, one) => sum + one, 0) / all.length
const round = (value: number, places = 3): number => Number(value.toFixed(places))

const errors = Array.from({ length: years }, () => ledgerErrors(random))
const metrics = Object.keys(errors[0] ?? {})
const ledger = metrics.map((metric) => {
  const off = (of: "precision" | "recall") => errors.map((year) => year[metric]?.[of] ?? 0)
  const formatted = (of: "precision" | "recall") => ({
    bias: round(meanOf(off(of))),
    absolute: round(meanOf(off(of).map(Math.abs))),
  })
  return { metric, precision: formatted("precision"), recall: formatted("recall") }
})

/** A year has about 36 rollbacks and 250 advances whose truth becomes known. */
const granted = (action: "rollback" | "advance", agreement: number) =>
  grantedShare({ action, agreement, cases: action === "rollback" ? 36 : 250, years: 10 * years }, random)
const automation = {
  wrongly: { rollback: round(granted("rollback", 0.6)), advance: round(granted("advance", 0.9)) },
  never: { rollback: round(1 - granted("rollback", 0.95)), advance: round(1 - granted("advance", 0.99)) },
}

const ranks = Array.from({ length: Math.min(10, years) }, () => ranksOf(random))
const mining = {
  median: ranks.flat().sort((a, b) => a - b)[Math.floor(ranks.flat().length / 2)],
  worst: Math.max(...ranks.flat()),
}
const { seconds, bytes } = replaySpeed(1_000, random)
const result = { ledger, automation, mining, replay: { rollouts: 1_000, seconds: round(seconds, 1), bytes } }

if (values.json) console.log(JSON.stringify(result))
else {
  console.log("ledger against truth    precision: bias, error    recall: bias, error")
  for (const { metric, precision, recall } of ledger)
    console.log(
      `  ${metric.padEnd(20)}  ${precision.bias}, ${precision.absolute}    ${recall.bias}, ${recall.absolute}`,
    )
  console.log(
    `automation granted wrongly: rollback ${automation.wrongly.rollback}, advance ${automation.wrongly.advance} (goal 0.01)`,
  )
  console.log(
    `deserved and never granted: rollback ${automation.never.rollback}, advance ${automation.never.advance} (goal 0.05)`,
  )
  console.log(
    `planted metrics among 2,000 others: rank ${mining.median} in the median, ${mining.worst} at worst`,
  )
  console.log(`replay of 1,000 rollouts: ${result.replay.seconds} s; ${bytes} bytes each`)
}
