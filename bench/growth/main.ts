/**
 * Measures time and peak memory of each input at 1, 10 and 100 times its usual size, or up to its limit:
 * node bench/growth/main.ts [--only "immunity.yaml"] [--json]
 */
import { execFileSync } from "node:child_process"
import { parseArgs } from "node:util"
import { inputs } from "../../test/limits/inputs.ts"
import type { Measured } from "./measure.ts"

const { values } = parseArgs({
  options: { only: { type: "string" }, json: { type: "boolean", default: false } },
})
const chosen = inputs.filter(({ name }) => values.only === undefined || name === values.only)
if (chosen.length === 0)
  throw new Error(`--only must be one of: ${inputs.map(({ name }) => name).join(", ")}`)

/** Smaller amounts are noise, whose growth means nothing. */
const least = { ms: 0.5, megabytes: 4 }

/** 1 for an amount that grows as the size does, 2 for its square; from the last two sizes. */
function exponent(measured: readonly Measured[], of: keyof typeof least): number | undefined {
  const [smaller, larger] = measured.slice(-2)
  if (!smaller || !larger || smaller[of] < least[of]) return undefined
  return Math.round((10 * Math.log(larger[of] / smaller[of])) / Math.log(larger.size / smaller.size)) / 10
}

const rows = chosen.map(({ name, unit }) => {
  const output = execFileSync(process.execPath, ["bench/growth/measure.ts", name], {
    encoding: "utf8",
    timeout: 120_000,
  })
  const measured: readonly Measured[] = JSON.parse(output)
  const row = {
    name,
    unit,
    measured,
    time: exponent(measured, "ms"),
    memory: exponent(measured, "megabytes"),
  }
  const each = measured.map(
    ({ size, ms, megabytes }) => `${size}: ${ms.toFixed(1)} ms, ${Math.round(megabytes)} MB`,
  )
  process.stderr.write(
    `${name.padEnd(38)} time^${row.time ?? "-"} memory^${row.memory ?? "-"}  ${each.join("; ")}\n`,
  )
  return row
})
if (values.json) process.stdout.write(`${JSON.stringify({ rows })}\n`)
