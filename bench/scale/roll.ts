import type { Event } from "../../src/core/state/events.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import type { ControlPlane } from "../../test/support/control-plane.ts"
import type { Database } from "./fill.ts"
import { cpuOf, type Server } from "./processes.ts"
import type { Repositories } from "./repositories.ts"
import { rowsIn } from "./rows.ts"

/** Production compares for minutes, so that all rollouts are active at the same time. */
const pipeline = (app: string): string => `version: 1
app: ${app}
build: { command: "true" }
start: node server.js
test: node test.js
regions:
  - { name: sandbox1, listen: 8101 }
  - { name: sandbox2, listen: 8102 }
  - { name: prod3, listen: 8103, gate: button }
  - { name: prod4, listen: 8104, size: 2 }
metrics: http
`

type Stored = { readonly stream: string; readonly at: number; readonly event: Event }

/**
 * Commits to each application and approves on request. Measures the time from a stored event to the arrival
 * of its command at the server, and from an approval to the start of the first instance.
 */
export async function roll(
  plane: ControlPlane,
  server: Server,
  repositories: Repositories,
  apps: readonly string[],
  database: Database,
) {
  const since = Date.now()
  server.forget()
  const before = cpuOf(plane.pid)
  repositories.commit("second", Object.fromEntries(apps.map((app) => [app, pipeline(app)])))
  for (const app of apps) await plane.call("POST", `/webhooks/${app}`, {})
  const approvedAt = new Map<string, number>()
  await until(
    "all are approved",
    async () => {
      for (const app of apps) {
        if (approvedAt.has(app)) continue
        const view = await plane.app(app)
        const waits = view.regions.find(({ active }) => active?.phase === "queued" && active.asks)?.active
        if (!waits) continue
        approvedAt.set(app, Date.now())
        await plane.call("POST", `/v1/apps/${app}/rollouts/${waits.number}/approve`, { reason: "looks fine" })
      }
      return approvedAt.size === apps.length
    },
    900_000,
  )
  const underWay = async (): Promise<number> => {
    const views = await Promise.all(apps.map((app) => plane.app(app)))
    return views.filter(({ regions }) => regions.some(({ active }) => active)).length
  }
  await sleep(20_000)
  const inFlight = await underWay()
  const seconds = (Date.now() - since) / 1_000
  const cpu = ((cpuOf(plane.pid) - before) / seconds) * 100
  const events = (await storedSince(database, since)).filter(({ stream }) => apps.includes(stream))
  const latencies = events.flatMap(({ stream, at, event }) => {
    const arrival = server.arrivals.find((one) =>
      event.type === "instance-requested"
        ? one.verb === "start" && one.what === event.instance
        : event.type === "step-started" &&
          one.verb === "routes" &&
          one.app === stream &&
          one.at >= at &&
          one.what.includes(`r${event.rollout}=${event.weight}`),
    )
    return arrival ? [Math.max(0, arrival.at - at)] : []
  })
  const approvals = apps.flatMap((app) => {
    const approved = approvedAt.get(app) ?? Number.NaN
    const started = server.arrivals.find(
      (one) => one.verb === "start" && one.app === app && one.what.includes("prod3") && one.at >= approved,
    )
    return started ? [started.at - approved] : []
  })
  return {
    rolloutsInFlight: inFlight,
    rollingCpuPercent: Math.round(cpu),
    eventToAction: quantiles(latencies),
    approvalToStart: quantiles(approvals),
  }
}

async function storedSince(database: Database, since: number): Promise<readonly Stored[]> {
  const query = `select stream, at, body from event where at >= ${Math.floor(since)}`
  const rows = await rowsIn<{ stream: string; at: number | string; body: string }>(database, query)
  return rows.map(({ stream, at, body }) => ({ stream, at: Number(at), event: JSON.parse(body) as Event }))
}

function quantiles(values: readonly number[]) {
  const sorted = [...values].sort((a, b) => a - b)
  const at = (q: number): number =>
    sorted[Math.min(sorted.length - 1, Math.ceil(q * sorted.length) - 1)] ?? Number.NaN
  return { actions: sorted.length, p50Ms: at(0.5), p99Ms: at(0.99), mostMs: at(1) }
}
