/**
 * Releases good and bad commits under random requests, and checks the decisions. Usage:
 * node bench/live/main.ts [--only "20 % errors"] [--rates 1,20,200] [--window 30s] [--json FILE]
 */
import { writeFileSync } from "node:fs"
import { parseArgs } from "node:util"
import { Cluster } from "../../test/support/cluster.ts"
import { type Case, cases } from "./cases.ts"
import { type Row, Trial } from "./trial.ts"

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "" },
    rates: { type: "string" },
    "most-rate": { type: "string", default: "700" },
    json: { type: "string" },
    /** The duration of comparison and bake; absent: five minutes each. */
    window: { type: "string" },
  },
})
const rates = values.rates?.split(",").map(Number)
const chosen = cases.filter(
  ({ name, rate }) => name.includes(values.only) && (rates === undefined || rates.includes(rate)),
)
if (chosen.length === 0) throw new Error(`no case is called like "${values.only}" at these rates`)
const maxRate = Number(values["most-rate"])
const log = (line: string) => process.stderr.write(`${line}\n`)

/**
 * At most three bad releases per control plane, which needs an operator after three automatic rollbacks in ten
 * minutes.
 */
const badTogether = 3
const bad = chosen.filter(({ good }) => !good)
const groups: Case[][] = Array.from({ length: Math.max(1, Math.ceil(bad.length / badTogether)) }, () => [])
for (const [i, one] of [...bad, ...chosen.filter(({ good }) => good)].entries())
  groups[i % groups.length]?.push(one)

const clusters: Cluster[] = []
try {
  const trials: Trial[] = []
  for (const group of groups) {
    const cluster = await Cluster.open(group.length, () => "version: 1\n", {})
    clusters.push(cluster)
    cluster.serve()
    trials.push(
      ...group.map((of, i) => new Trial(cluster, of, i + 1, cluster.ports[i + 1] ?? 0, values.window)),
    )
  }
  log(`${trials.length} services of ${clusters.length} control planes get their first release`)
  await Promise.all(trials.map((trial) => trial.prepare()))
  const rows = await withinRate(trials)
  print(rows)
  if (values.json) writeFileSync(values.json, `${JSON.stringify(rows, undefined, 2)}\n`)
  process.exitCode = rows.every(isAsWished) ? 0 : 1
} finally {
  for (const cluster of clusters) for (const name of await cluster.close()) log(`left behind: ${name}`)
}

/** Runs as many trials at once as the machine can serve, those with the most requests first. */
async function withinRate(trials: readonly Trial[]): Promise<readonly Row[]> {
  const waiting = trials.toSorted((a, b) => b.of.rate - a.of.rate)
  const rows: Row[] = []
  let used = 0
  const next = async (): Promise<void> => {
    const place = waiting.findIndex(({ of }) => used === 0 || used + of.rate <= maxRate)
    const [trial] = place < 0 ? [] : waiting.splice(place, 1)
    if (!trial) return
    used += trial.of.rate
    const others = next()
    const row = await trial.run()
    log(line(row))
    rows.push(row)
    used -= trial.of.rate
    await Promise.all([others, next()])
  }
  await next()
  return rows
}

function print(rows: readonly Row[]): void {
  for (const good of [false, true]) {
    const mine = rows.filter((row) => row.good === good).sort((a, b) => a.rate - b.rate)
    console.log(
      `\n${good ? "Good" : "Bad"} commits: ${mine.filter(isAsWished).length} of ${mine.length} as wished`,
    )
    console.log(
      "| commit | requests/s | outcome | seconds | canary | any test needs | hurt | judge --stream |",
    )
    console.log("|---|---|---|---|---|---|---|---|")
    for (const row of mine)
      console.log(
        `| ${row.case} | ${rateOf(row)} | ${row.outcome} | ${row.seconds} | ${row.canaryRequests} | ${row.leastRequests ?? ""} | ${row.hurt} | ${row.stream} |`,
      )
  }
}

function isAsWished({ good, outcome }: Row): boolean {
  return good ? outcome === "succeeded" : ["rolled-back", "not-proven"].includes(outcome)
}

function rateOf({ rate }: Pick<Case, "rate">): string {
  return String(Math.round(rate * 1_000) / 1_000)
}

function line(row: Row): string {
  return `${row.good ? "good" : "bad "} ${row.case}, ${rateOf(row)}/s: ${row.outcome} after ${row.seconds} s, ${row.canaryRequests} requests, ${row.hurt} hurt; stream: ${row.stream}; ${row.because}`
}
