/**
 * Measures the idle cost of 20 applications, and then control over them while the agent is short of CPU. Linux only.
 * Usage: node bench/overload/main.ts [--percent 5] [--seconds 180] [--idle-only] [--program OTHER/bin/immunity]
 */
import { loadavg } from "node:os"
import { parseArgs } from "node:util"
import { Fleet } from "./fleet.ts"
import { measureIdle } from "./idle.ts"
import { measureOverload, meetsTargets } from "./overload.ts"

const { values } = parseArgs({
  options: {
    /** The share of the time in which the agent may run. */
    percent: { type: "string", default: "5" },
    /** How long the limit lasts before the rollback. */
    seconds: { type: "string", default: "180" },
    "idle-only": { type: "boolean", default: false },
    program: { type: "string" },
  },
})
const [percent, seconds] = [Number(values.percent), Number(values.seconds)]
if (!(percent >= 1 && percent <= 99))
  throw new Error(`--percent must be between 1 and 99, not "${values.percent}"`)
if (!(seconds > 0)) throw new Error(`--seconds must be above 0, not "${values.seconds}"`)

const print = (result: object): void => console.log(JSON.stringify({ ...result, loadAverage: loadavg()[0] }))

const fleet = await Fleet.open(values.program)
try {
  await fleet.deploy()
  print({ idle: await measureIdle(fleet) })
  if (!values["idle-only"]) {
    const overload = await measureOverload(fleet, percent, seconds)
    print({ overload })
    if (!meetsTargets(overload)) process.exitCode = 1
  }
} finally {
  await fleet.cluster.close()
}
