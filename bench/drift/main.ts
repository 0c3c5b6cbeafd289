/**
 * Compares the agent's file checks for an instance of many small files with those for a single file:
 * node bench/drift/main.ts [--files 1000,10000,100000] [--seconds 60] [--json]
 */
import { parseArgs } from "node:util"
import { WatchedAgent } from "./watched-agent.ts"

const { values } = parseArgs({
  options: {
    files: { type: "string", default: "1000,10000,100000" },
    seconds: { type: "string", default: "60" },
    json: { type: "boolean", default: false },
  },
})
const sizes = values.files.split(",").map(Number)
const seconds = Number(values.seconds)
if (sizes.some((size) => !(size > 0)) || !(seconds > 0))
  throw new Error("--files and --seconds are numbers above 0")

const round = (value: number, places = 3): number => Number(value.toFixed(places))
const at = (sorted: readonly number[], share: number): number =>
  sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN

async function measure(files: number) {
  const agents = [await WatchedAgent.start(files), await WatchedAgent.start(1)] as const
  const [large, small] = agents
  try {
    // The first check reads every file and takes longer, so the measurement starts after the second one.
    for (let checks = 0; checks < 2; checks++) await large.checked()
    large.change()
    const before = agents.map((agent) => agent.cpuSeconds())
    const latencies: readonly [number[], number[]] = [[], []]
    let descriptors = 0
    const began = performance.now()
    let checks = 0
    for (;;) {
      const [ofLarge, ofSmall] = [await large.answers(), await small.answers()]
      latencies[0].push(ofLarge.ms)
      latencies[1].push(ofSmall.ms)
      if (ofLarge.isChecked) {
        checks += 1
        if (performance.now() - began > seconds * 1_000) break
        large.change()
      }
      descriptors = Math.max(descriptors, large.descriptors())
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
    const passed = (performance.now() - began) / 1_000
    const [ofLarge = 0, ofSmall = 0] = agents.map((agent, i) => agent.cpuSeconds() - (before[i] ?? 0))
    const [with_, without] = latencies.map((all) => all.sort((a, b) => a - b))
    const ratio = (share: number): number => round(at(with_ ?? [], share) / at(without ?? [], share), 2)
    return {
      files,
      /** The share of a core that the agent with many files uses beyond the other one. */
      core: round((ofLarge - ofSmall) / passed, 4),
      /** The time until the agent reports its instances, as a ratio to the other one. */
      answer: { median: ratio(0.5), p99: ratio(0.99) },
      descriptors,
      withoutFiles: small.descriptors(),
      /** Seconds between two checks. */
      every: round(passed / checks, 1),
    }
  } finally {
    await Promise.all(agents.map((agent) => agent.close()))
  }
}

const rows = []
for (const files of sizes) {
  const row = await measure(files)
  process.stderr.write(
    `${files} files: ${round(row.core * 100, 2)} % of a core, answers ${row.answer.median} times as long at the median and ${row.answer.p99} at p99, ` +
      `${row.descriptors} descriptors (${row.withoutFiles} with one file), a check every ${row.every} s\n`,
  )
  rows.push(row)
}
if (values.json) process.stdout.write(`${JSON.stringify({ rows })}\n`)
