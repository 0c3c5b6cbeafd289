/**
 * Compares the built-in router with HAProxy, nginx, Caddy and a bare Node proxy: node bench/router/main.ts
 * [--rounds 5] [--seconds 1] [--connections 64] [--workloads get,post] [--proxies immunity,haproxy] [--json]
 * [--other PROGRAM], which adds the `bin/immunity` of another version to the same rounds
 */
import { rm } from "node:fs/promises"
import { parseArgs } from "node:util"
import { temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { cpuSeconds } from "./cpu.ts"
import { median, ratios, rounded } from "./figures.ts"
import { install } from "./install.ts"
import { type Loaded, load, type Workload, workloads } from "./load.ts"
import { type Contestant, proxyNames, Testbed } from "./testbed.ts"

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "5" },
    seconds: { type: "string", default: "1" },
    connections: { type: "string", default: "64" },
    workloads: { type: "string", default: workloads.join() },
    proxies: { type: "string", default: proxyNames.filter((name) => name !== "immunity-mirroring").join() },
    other: { type: "string" },
    json: { type: "boolean", default: false },
  },
})
const [rounds, seconds, connections] = [
  Number(values.rounds),
  Number(values.seconds),
  Number(values.connections),
]
if (![rounds, seconds, connections].every((value) => Number.isInteger(value) && value > 0))
  throw new Error("--rounds, --seconds and --connections must be whole numbers above 0")

function chosen<T extends string>(flag: "workloads" | "proxies", all: readonly T[]): readonly T[] {
  const names = values[flag].split(",") as T[]
  if (names.every((name) => all.includes(name))) return names
  throw new Error(`--${flag} ${values[flag]} is invalid; choose from ${all.join(", ")}`)
}

type Run = Loaded & { readonly cpu: number }

async function measure({ pid, url }: Contestant, workload: Workload): Promise<Run> {
  const before = await cpuSeconds(pid)
  const loaded = await load(url, workload, seconds, connections)
  return { ...loaded, cpu: (await cpuSeconds(pid)) - before }
}

/** Medians by proxy. Ratios compare runs of the same round, which other load on the machine affects alike. */
async function compare(contestants: readonly Contestant[], workload: Workload) {
  // Only Node has a JIT compiler to warm up.
  for (const { name, url } of contestants)
    if (/immunity|node/.test(name)) await load(url, workload, name === "bare-node" ? 2 : 4, connections)
  const runs = new Map<string, Run[]>(contestants.map(({ name }) => [name, []]))
  for (let round = 0; round < rounds; round++)
    for (const one of round % 2 === 0 ? contestants : contestants.toReversed())
      runs.get(one.name)?.push(await measure(one, workload))
  const rates = (name: string): readonly number[] =>
    runs.get(name)?.map((run) => run.requests / run.seconds) ?? []
  return Object.fromEntries(
    [...runs].map(([name, own]) => [
      name,
      {
        rps: Math.round(median(rates(name))),
        rpsRatioToHaproxy: rounded(median(ratios(rates(name), rates("haproxy")))),
        rpsRatioToCaddy: rounded(median(ratios(rates(name), rates("caddy")))),
        cpuMicroseconds: rounded(median(own.map(({ cpu, requests }) => (1e6 * cpu) / requests))),
        p99Ms: rounded(median(own.map(({ p99Ms }) => p99Ms))),
        failed: own.reduce((sum, { failed }) => sum + failed, 0),
      },
    ]),
  )
}

await install(console.error)
const dir = temporaryFolder("bench-router")
const testbed = new Testbed(dir, values.other)
try {
  const start = await testbed.open()
  const started = new Map<boolean, Contestant[]>()
  const report: Record<string, unknown> = { rounds, seconds, connections }
  for (const workload of chosen("workloads", workloads)) {
    const isSecure = workload === "mixed-tls" || workload === "http2"
    const contestants = started.get(isSecure) ?? []
    for (const name of started.has(isSecure) ? [] : chosen("proxies", proxyNames)) {
      const one = await start(name, isSecure)
      if (one) contestants.push(one)
    }
    started.set(isSecure, contestants)
    const results = await compare(contestants, workload)
    report[workload] = results
    if (results.immunity?.failed) process.exitCode = 1
    console.error(workload)
    if (!values.json) console.table(results)
  }
  if (values.json) console.log(JSON.stringify(report))
} finally {
  await testbed.close()
  await rm(dir, { recursive: true, force: true })
}
