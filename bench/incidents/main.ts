/**
 * Releases bad and harmless commits of three shops with default settings, and reports which were stopped. Usage:
 * node bench/incidents/main.ts [--rates 20,2] [--sets errors,silent] [--only REGEXP] [--size 2] [--window 60s] [--json FILE]
 */
import { writeFileSync } from "node:fs"
import { parseArgs } from "node:util"
import { Semaphore } from "../../src/engine/semaphore.ts"
import { sleep } from "../../src/testing/wait.ts"
import { Cluster } from "../../test/support/cluster.ts"
import { median } from "../router/figures.ts"
import { chosenCases, millisecondsOf, ratesOf } from "./flags.ts"
import { type Row, runCase } from "./run-case.ts"
import { type AnyCase, isStopped, sets } from "./sets.ts"
import { runSharedCase } from "./shared/run-case.ts"

const { values } = parseArgs({
  options: {
    /** Absent: 20 and 2, but only 20 for the set `shared`. */
    rates: { type: "string" },
    sets: { type: "string", default: Object.keys(sets).join(",") },
    only: { type: "string", default: "" },
    /** `bad` or `harmless`; absent: both. */
    kind: { type: "string" },
    size: { type: "string", default: "2" },
    /** The duration of analysis and bake; absent: the default, five minutes each. */
    window: { type: "string" },
    /** How long the first release serves; absent: the window, or else three minutes. */
    history: { type: "string" },
    /** `on` rehearses releases; `only` stops the traffic at the commit, and each run after its rehearsal. */
    rehearse: { type: "string" },
    /** The longest wait for a change after the success of a bad release, a hold or a disturbance. */
    watch: { type: "string", default: "15m" },
    /** The requests per second of all cases that run at once. The default occupies two cores. */
    "total-rate": { type: "string" },
    json: { type: "string" },
  },
})
const rates = ratesOf(values.rates ?? "20,2")
// Each run of the set `shared` has a database, a cache and a worker too.
const maxTotalRate = Number(values["total-rate"] ?? (values.sets === "shared" ? 260 : 400))
if (!rates.every((rate) => rate <= maxTotalRate))
  throw new Error(
    `--total-rate must be a number no lower than --rates, such as 400, not "${values["total-rate"]}"`,
  )
const chosen = chosenCases(values)
const rehearse = (["on", "only"] as const).find((mode) => mode === values.rehearse)
if (rehearse !== values.rehearse) throw new Error(`--rehearse must be on or only, not "${values.rehearse}"`)
const times = {
  windowMs: values.window === undefined ? undefined : millisecondsOf("window", values.window),
  historyMs: millisecondsOf("history", values.history ?? values.window ?? "3m"),
  maxWatchMs: millisecondsOf("watch", values.watch),
}

/** Harmless commits and late faults take longest, so they start first. */
const isQuick = (of: AnyCase): boolean => of.isBad && !("isLate" in of && of.isLate)
const queue = chosen.toSorted((a, b) => Number(isQuick(a)) - Number(isQuick(b)))

/** Harmless commits have control planes of their own, because rollbacks slow down the other rollouts of one. */
const perControlPlane = 20
/** A control plane rolls back three releases in ten minutes, and `shared` does not count proposed ones. */
const badSharedPerControlPlane = 3
const groups = [...Map.groupBy(chosen, ({ set, isBad }) => `${set} ${isBad}`).values()].flatMap((same) => {
  const size = same[0]?.set === "shared" && same[0].isBad ? badSharedPerControlPlane : perControlPlane
  return [...Map.groupBy(same, (_, i) => i % Math.ceil(same.length / size)).values()]
})

/** Each run has four instances, and a rehearsal is traffic too. */
const maxRuns = rehearse ? 12 : 40

const rows: Row[] = []
for (const rate of rates) {
  const slots = new Semaphore(Math.min(maxRuns, Math.floor(maxTotalRate / rate)))
  const due = groups.filter(([of]) => of?.set !== "shared" || values.rates !== undefined || rate === 20)
  const results = await Promise.all(due.map((group) => runGroup(group, rate, slots)))
  const ofRate = chosen.flatMap(({ name }) => results.flat().filter((row) => row.name === name))
  rows.push(...ofRate)
  for (const [set, ofSet] of Map.groupBy(ofRate, (row) => row.set))
    if (!report(set, rate, ofSet) && rate >= 20 && rehearse !== "only") process.exitCode = 1
  if (values.json) writeFileSync(values.json, `${JSON.stringify(rows, undefined, 2)}\n`)
}

async function runGroup(own: readonly AnyCase[], rate: number, slots: Semaphore): Promise<readonly Row[]> {
  const cluster = await Cluster.open(own.length, () => "version: 1\n")
  const start = (of: AnyCase, number: number): Promise<Row> => {
    // The control plane starts with its first run, and uses no CPU while the group waits for a slot.
    cluster.serve()
    const settings = { rate, size: values.size, window: values.window, rehearse, ...times } as const
    return "code" in of
      ? runCase(cluster, number, of, settings)
      : runSharedCase(cluster, number, of, settings)
  }
  try {
    return await Promise.all(
      own.map(async (of, i) => {
        await sleep(queue.indexOf(of) * 300)
        const row = await slots
          .through(() => start(of, i + 1))
          .catch(
            (error: unknown): Row => ({
              ...of,
              rate,
              outcome: "error",
              seconds: 0,
              affected: 0,
              threshold: false,
              because: String(error),
            }),
          )
        const cause = row.namesCause === undefined ? "" : `, cause ${row.namesCause ? "named" : "not named"}`
        const experiments = row.experiments === undefined ? "" : `, ${row.experiments} experiments`
        console.error(
          `${row.name}: ${row.outcome} after ${row.seconds}s, ${row.affected} affected, threshold ${row.threshold ? "stops" : "passes"}${cause}${experiments}: ${row.because}`,
        )
        return row
      }),
    )
  } finally {
    for (const name of await cluster.close()) console.error(`left behind: ${name}`)
  }
}

/** Returns whether enough of the bad releases were stopped and every harmless one was promoted. */
function report(set: string, rate: number, all: readonly Row[]): boolean {
  const isShared = set === "shared"
  console.log(
    `\nSet "${set}" at ${rate} requests per second (measured: ${median(all.map((row) => row.rate))})\n\n| commit | outcome | seconds | affected requests | threshold |${isShared ? " names the right cause | experiments |" : ""}\n|${"---|".repeat(isShared ? 7 : 5)}`,
  )
  for (const { name, isBad, outcome, seconds, affected, threshold, namesCause, experiments } of all) {
    const more = isShared ? ` ${isBad ? (namesCause ? "yes" : "no") : ""} | ${experiments ?? ""} |` : ""
    console.log(
      `| ${name} | ${outcome} | ${seconds} | ${isBad ? affected : ""} | ${threshold ? "stops" : "passes"} |${more}`,
    )
  }
  const [bad, harmless] = [all.filter(({ isBad }) => isBad), all.filter(({ isBad }) => !isBad)]
  const [stopped, promoted] = [
    bad.filter(isStopped),
    harmless.filter(({ outcome }) => ["succeeded", "passed the rehearsal"].includes(outcome)),
  ]
  const middle = (some: readonly Row[], key: "seconds" | "affected"): number | string =>
    some.length === 0 ? "-" : median(some.map((row) => row[key]))
  const byThreshold = (some: readonly Row[]): number => some.filter(({ threshold }) => threshold).length
  console.log(
    `\nStopped ${stopped.length} of ${bad.length} bad releases (median ${middle(stopped, "seconds")}s, ${middle(stopped, "affected")} affected requests).`,
    `\nPromoted ${promoted.length} of ${harmless.length} harmless releases (median ${middle(promoted, "seconds")}s).`,
    `\nThe threshold stops ${byThreshold(bad)} bad and ${byThreshold(harmless)} harmless releases.`,
  )
  if (rehearse)
    console.log(`Stopped ${stopped.filter(({ hadTraffic }) => !hadTraffic).length} before the first user.`)
  if (!isShared) console.log(`The watch stopped ${stopped.filter(({ isLate }) => isLate).length} of them.`)
  const explained = stopped.filter(({ namesCause }) => namesCause !== false)
  if (isShared)
    console.log(`Named the right cause for ${explained.length} of ${stopped.length} stopped releases.`)
  return explained.length >= (sets[set]?.minStopped ?? 1) * bad.length && promoted.length === harmless.length
}
