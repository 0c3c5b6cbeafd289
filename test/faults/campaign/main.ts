import { parseArgs } from "node:util"
import { reportSkipped } from "../../support/skip.ts"
import { faults } from "./list.ts"
import { Findings, type Result, type Scale, type Skipped } from "./support/result.ts"

const { values } = parseArgs({
  options: {
    json: { type: "boolean", default: false },
    only: { type: "string" },
    runs: { type: "string" },
    quick: { type: "boolean", default: false },
    rate: { type: "string", default: "500" },
    soak: { type: "string" },
  },
})
const only = values.only?.split(",").map((id) => id.trim().toUpperCase())
const unknown = only?.filter((id) => !faults.some((fault) => fault.id === id)) ?? []
if (unknown.length > 0) {
  console.error(`there is no fault ${unknown.join(", ")}; there are ${faults.map(({ id }) => id).join(", ")}`)
  process.exit(2)
}
const scale: Scale = {
  runs: values.runs === undefined ? undefined : Number(values.runs),
  quick: values.quick,
  rate: Number(values.rate),
  soakMinutes: values.soak === undefined ? (values.quick ? 1 : 5) : Number(values.soak) * 60,
  log: (line) => console.error(`${new Date().toISOString().slice(11, 19)}  ${line}`),
}

const results: Record<string, Result | Skipped> = {}
for (const fault of faults.filter(({ id }) => only === undefined || only.includes(id))) {
  const missing = await fault.missing?.()
  scale.log(`${fault.id}: ${fault.title}`)
  if (missing !== undefined) {
    results[fault.id] = { skipped: missing }
    reportSkipped(`${fault.id}: ${missing}`)
    continue
  }
  const findings = new Findings()
  await fault.run(findings, scale).catch((error: unknown) => {
    findings.expect(false, `it could not be carried out: ${error instanceof Error ? error.stack : error}`)
  })
  const result = findings.result()
  results[fault.id] = result
  scale.log(
    `${fault.id} ${result.passed ? "passed" : `NOT PASSED: ${result.broken.join(" | ")}`} (${result.seconds} s)`,
  )
}
const ran = Object.values(results).filter((one): one is Result => "runs" in one)
const failed = ran.filter(({ passed }) => !passed).length
scale.log(`${ran.length - failed} passed, ${failed} not, ${Object.keys(results).length - ran.length} skipped`)
console.log(JSON.stringify(results, undefined, values.json ? undefined : 2))
process.exit(failed === 0 ? 0 : 1)
