import { chmodSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { RolloutView, TimelineEntry } from "../../api/contract/views.ts"
import type { DemoServer } from "./demo-server.ts"
import type { Display } from "./display.ts"
import { follow, hasEnded } from "./follow.ts"
import type { Kind } from "./repository.ts"

/** The result of the bad release. */
export type BadReleaseResult = {
  readonly kind: Kind
  readonly outcome: string
  readonly region: string
  readonly locked: boolean
  readonly quarantined: boolean
  readonly metric: string | undefined
  readonly harmedRequests: number
  /** Measured from the first bad response. */
  readonly secondsToDetect: number | undefined
  readonly secondsToZeroWeight: number | undefined
  readonly asExpected: boolean
  readonly rollout: number | undefined
  readonly pool: string | undefined
  /** When its instances' deaths were recorded, in ms since 1970. */
  readonly crashes: readonly number[]
}

const subjects: Readonly<Record<Kind, string>> = {
  errors: "batch writes",
  slow: "check every item",
  crash: "new allocator",
  leak: "cache everything",
  wrong: "new price list",
  button: "rename the cart's fields",
  form: "rename the review's field",
  drift: "",
  blind: "tidy up",
}

/** Causes one kind of damage and waits for the system's reaction. */
export function runBadRelease(server: DemoServer, kind: Kind, display: Display): Promise<BadReleaseResult> {
  switch (kind) {
    case "drift":
      return editFiles(server, display)
    case "blind":
      return breakMetrics(server, display)
    case "button":
      return breakButton(server, display)
    case "form":
      return breakForm(server, display)
    default:
      return badCommit(server, kind, display)
  }
}

async function badCommit(server: DemoServer, kind: Kind, display: Display): Promise<BadReleaseResult> {
  const commit = server.repository.commit(subjects[kind], "Tom", kind, 3)
  display.line(`Pushed a bad commit (${kind}): ${commit.slice(0, 7)} "${subjects[kind]}"`)
  const rollout = await follow(server, commit, display)
  const view = await server.rollout(rollout.number)
  const pool = `r${rollout.number}`
  const hurt = server.traffic.seen.filter(
    (request) => (request.release === commit || request.pool === pool) && isBad(request, kind),
  )
  const first = hurt.reduce<number | undefined>(
    (least, request) =>
      least === undefined || request.at + request.ms < least ? request.at + request.ms : least,
    undefined,
  )
  const app = await server.app()
  const back = rollout.phase === "rolled-back"
  return {
    kind,
    outcome: rollout.phase,
    region: rollout.region,
    locked: app.locks.length > 0,
    quarantined: app.quarantined.some((known) => commit.startsWith(known.commit)),
    metric:
      view.look?.verdicts.find((verdict) => verdict.kind === "worse" && verdict.critical)?.metric ??
      view.look?.verdicts.find((verdict) => verdict.kind === "worse")?.metric,
    harmedRequests: hurt.length,
    secondsToDetect: secondsSince(first, view, "abort-started"),
    secondsToZeroWeight: secondsSince(first, view, "weight-returned"),
    asExpected: back && app.locks.length > 0,
    rollout: rollout.number,
    pool,
    crashes: view.timeline.flatMap(({ type, at }) => (type === "instance-crashed" ? [at] : [])),
  }
}

function isBad(request: { readonly ok: boolean; readonly ms: number }, kind: Kind): boolean {
  if (kind === "slow") return !request.ok || request.ms > 120
  return kind === "wrong" || !request.ok
}

function secondsSince(first: number | undefined, view: RolloutView, type: string): number | undefined {
  const at = view.timeline.find((entry) => entry.type === type)?.at
  return first === undefined || at === undefined ? undefined : Math.round((at - first) / 100) / 10
}

const visitorsPerSecond = 40

/** Deploys a Buy button whose handler throws. No request fails, so only the visitors' behaviour shows it. */
async function breakButton(server: DemoServer, display: Display): Promise<BadReleaseResult> {
  const { repository, visitors } = server
  repository.enableSignal("visitors")
  const commit = repository.commit(subjects.button, "Tom", "button", 3)
  display.line(`Pushed a bad commit (button): ${commit.slice(0, 7)} "${subjects.button}"`)
  // Mirrored to sandbox2, the visitors' requests would reveal the changed page before production.
  await follow(server, commit, display, (known) => known.region === "prod3" || hasEnded(known))
  visitors.start(server.address("prod3"), visitorsPerSecond)
  display.line(`Sending ${visitorsPerSecond} visitors per second to http://${server.address("prod3")}/shop.`)
  const rollout = await follow(
    server,
    commit,
    display,
    (known) => (known.phase === "holding" && known.asks) || hasEnded(known),
  )
  await visitors.stop()
  display.line(`${visitors.deadClicks.length} visitors pressed Buy, and nothing happened.`)
  const view = await server.rollout(rollout.number)
  const app = await server.app()
  const metric = view.look?.verdicts.find(({ kind }) => kind === "worse")?.metric
  const isHalted = rollout.phase === "holding" && view.look?.decision.action === "halt"
  return {
    kind: "button",
    outcome: isHalted ? "halted" : rollout.phase,
    region: rollout.region,
    locked: app.locks.length > 0,
    quarantined: app.quarantined.some((known) => commit.startsWith(known.commit)),
    metric,
    harmedRequests: 0,
    secondsToDetect: secondsSince(visitors.deadClicks[0], view, "held"),
    secondsToZeroWeight: undefined,
    asExpected: isHalted && metric === "visitors",
    rollout: rollout.number,
    pool: undefined,
    crashes: [],
  }
}

/** Deploys a form that thanks the visitor and saves nothing. Only a write followed by a read shows it. */
async function breakForm(server: DemoServer, display: Display): Promise<BadReleaseResult> {
  server.repository.enableExploration()
  const commit = server.repository.commit(subjects.form, "Tom", "form", 3)
  display.line(`Pushed a bad commit (form): ${commit.slice(0, 7)} "${subjects.form}"`)
  const rollout = await follow(
    server,
    commit,
    display,
    ({ phase, tone }) => phase !== "queued" || tone === "bad",
  )
  const view = await server.rollout(rollout.number)
  const isHalted = rollout.phase === "queued"
  if (!isHalted) display.line(`${commit.slice(0, 7)} was ${view.exploration?.sentence}.`)
  return {
    kind: "form",
    outcome: isHalted ? "halted" : "not-found",
    region: rollout.region,
    locked: (await server.app()).locks.length > 0,
    quarantined: false,
    metric: "exploration",
    harmedRequests: 0,
    secondsToDetect: secondsSince(rollout.queuedAt, view, "exploration-halted"),
    secondsToZeroWeight: undefined,
    asExpected: isHalted,
    rollout: rollout.number,
    pool: undefined,
    crashes: [],
  }
}

/** Edits a file on a running production server. */
async function editFiles(server: DemoServer, display: Display): Promise<BadReleaseResult> {
  const victim = (await server.instances()).find(
    (instance) => instance.region === "prod4" && instance.weight > 0,
  )
  if (!victim) throw new Error("there is no instance in prod4 to edit")
  const folder = await server.filesOf(victim.id)
  const began = Date.now()
  chmodSync(folder, 0o755)
  chmodSync(join(folder, "papi.json"), 0o644)
  writeFileSync(join(folder, "papi.json"), '{ "flaw": "none", "speed": 1 }\n')
  display.line(`Editing papi.json on the running instance ${victim.id}`)
  const timeline = await server.until("the edited instance to be replaced", async () => {
    const events = await server.timeline()
    return events.some((entry) => entry.type === "instance-stopped" && entry.title.includes(victim.id))
      ? events
      : undefined
  })
  const at = (type: string): number | undefined =>
    timeline.find((entry) => entry.type === type && entry.title.includes(victim.id))?.at
  const seconds = (entry: number | undefined) =>
    entry === undefined ? undefined : Math.round((entry - began) / 100) / 10
  const found = timeline.find((entry: TimelineEntry) => entry.type === "instance-modified")
  display.line(`${found?.title ?? "Drift was detected"}; a new instance replaced it`)
  return {
    kind: "drift",
    outcome: "replaced",
    region: "prod4",
    locked: false,
    quarantined: false,
    metric: undefined,
    harmedRequests: 0,
    secondsToDetect: seconds(at("instance-modified")),
    secondsToZeroWeight: seconds(at("instance-retired")),
    asExpected: found !== undefined,
    rollout: undefined,
    pool: undefined,
    crashes: [],
  }
}

/** Breaks the connection to the metrics during a comparison; the router goes on serving. */
async function breakMetrics(server: DemoServer, display: Display): Promise<BadReleaseResult> {
  const commit = server.repository.commit(subjects.blind, "Tom", "none", 3)
  display.line(`Pushed a good commit: ${commit.slice(0, 7)} "${subjects.blind}"`)
  const rollout = await follow(
    server,
    commit,
    display,
    (known) => known.region === "prod3" && known.phase === "shifting",
  )
  const socket = join(server.dir, "server", "router", "stats.sock")
  const began = Date.now()
  renameSync(socket, `${socket}.gone`)
  display.line("Disconnected the router's metrics.")
  await server.until("the rollout to hold", async () => {
    const view = await server.rollout(rollout.number)
    return view.summary.phase === "holding" ? view : undefined
  })
  const before = (await server.rollout(rollout.number)).summary
  display.line(`${before.sentence} Checking that the rollout stays paused.`)
  await new Promise((resolve) => setTimeout(resolve, 8_000))
  const view = await server.rollout(rollout.number)
  const app = await server.app()
  const still = view.summary.phase === "holding" && view.summary.weight === before.weight
  return {
    kind: "blind",
    outcome: still ? "held" : view.summary.phase,
    region: rollout.region,
    locked: app.locks.length > 0,
    quarantined: app.quarantined.some((known) => commit.startsWith(known.commit)),
    metric: undefined,
    harmedRequests: 0,
    secondsToDetect: secondsSince(began, view, "held"),
    secondsToZeroWeight: undefined,
    asExpected: still && app.locks.length === 0,
    rollout: rollout.number,
    pool: undefined,
    crashes: [],
  }
}
