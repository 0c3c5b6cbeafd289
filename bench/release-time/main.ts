/**
 * Measures the time from a commit to the end of its rollout, and the start of the command line. Usage:
 * node bench/release-time/main.ts [--rates 0,20,200] [--window 20s] [--region KEYS] [--policy LINES] [--webhook] [--json]
 * node bench/release-time/main.ts --users 0,3,12,50 [--releases 3] [--json]
 */
import { parseArgs } from "node:util"
import { durationPattern } from "../../src/core/model/durations.ts"
import { errorText } from "../../src/lib/error-text.ts"
import { positiveOf } from "../incidents/flags.ts"
import { measureFixedCosts } from "./fixed-costs.ts"
import { measureRate, type RateResult } from "./measure-rate.ts"
import { measureUsers } from "./measure-users.ts"
import { describeUsers, printReport } from "./report.ts"
import type { Settings } from "./shop.ts"

const { values } = parseArgs({
  options: {
    /** Requests per second. The rates run at the same time, each on its own control plane. */
    rates: { type: "string", default: "0,20,200" },
    /** The duration of analysis and bake; absent: the defaults. */
    window: { type: "string" },
    /** More keys of the region, such as `bake: 30s, canary: 10%`. */
    region: { type: "string" },
    /** More lines of immunity.yaml. */
    policy: { type: "string", default: "" },
    /** Announce each commit as a Git host would; without it, the control plane has to notice the commit. */
    webhook: { type: "boolean", default: false },
    /** Teams of signed-in users, in place of `--rates`: the tracker with the file of `init`, exploration included. */
    users: { type: "string" },
    /** The harmless commits for each team. */
    releases: { type: "string", default: "3" },
    json: { type: "boolean", default: false },
  },
})
if (values.users !== undefined) await timeTeams(values.users)
if (!/^\d+(\.\d+)?(,\d+(\.\d+)?)*$/.test(values.rates))
  throw new Error(`--rates must list requests per second, such as 0,20,200, not "${values.rates}"`)
if (values.window !== undefined && !new RegExp(durationPattern).test(values.window))
  throw new Error(`--window must be a duration such as 30s or 3m, not "${values.window}"`)

const windowKeys = values.window && `compare: { for: ${values.window} }, bake: ${values.window}`
const settings: Settings = {
  regionKeys: [windowKeys, values.region].flatMap((keys) => keys || []),
  policy: values.policy,
  webhook: values.webhook,
}

// Measured first, while the runs do not compete for the processors.
const fixed = await measureFixedCosts(settings)
const runs: RateResult[] = []
await Promise.all(
  values.rates.split(",").map(async (rate) => {
    try {
      runs.push(await measureRate(Number(rate), settings, fixed.application))
    } catch (error) {
      console.error(`${rate} requests per second: ${errorText(error)}`)
      process.exitCode = 1
    }
  }),
)
runs.sort((a, b) => a.rate - b.rate)

if (values.json) console.log(JSON.stringify({ ...fixed, runs }, undefined, 2))
else printReport(fixed, runs)
const isExpected = ({ outcome, rollback }: RateResult): boolean =>
  outcome === "succeeded" && (rollback === undefined || rollback.outcome === "rolled-back")
if (!runs.every(isExpected)) process.exitCode = 1

/** Ends the process, because the users never stop. */
async function timeTeams(teams: string): Promise<never> {
  if (!/^\d+(,\d+)*$/.test(teams))
    throw new Error(`--users must list numbers of users, such as 0,3,12,50, not "${teams}"`)
  const releases = positiveOf("releases", values.releases)
  await Promise.all(
    teams.split(",").map((users) =>
      measureUsers(Number(users), releases, (result) => {
        console.log(values.json ? JSON.stringify(result) : describeUsers(result))
        if (result.outcome !== "succeeded") process.exitCode = 1
      }).catch((error: unknown) => {
        console.error(`${users} users: ${errorText(error)}`)
        process.exitCode = 1
      }),
    ),
  )
  process.exit()
}
