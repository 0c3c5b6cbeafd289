import type { LoggedErrorView } from "../api/contract/record-view.ts"
import type {
  AppView,
  InstanceView,
  RegionView,
  RolloutView,
  StatusView,
  TimelineEntry,
  VerdictView,
} from "../api/contract/views.ts"
import { line } from "../lib/terminal.ts"
import { printAccount } from "./print-account.ts"

/** Times are in UTC, as everywhere. */
export const minute = (at: number): string =>
  `${new Date(at).toISOString().slice(0, 16).replace("T", " ")} UTC`
const untilWhen = (at: number | undefined): string => (at === undefined ? "" : `, until ${minute(at)}`)

export const clock = (at: number): string => new Date(at).toISOString().slice(11, 19)

/** The state's name and sentence. Some sentences begin with the name, and older servers send none. */
export const headline = ({ word, sentence }: StatusView): string =>
  !word || sentence.startsWith(word) ? sentence : `${word}: ${sentence}`

export function printApp(app: AppView): void {
  line(`${app.app}  ${headline(app)}`, app.tone)
  line(`  ${app.todo}`)
  line()
  for (const region of app.regions) {
    const first = region.active && region.active.weight > 0 ? `${region.active.commit} (first)` : "nothing"
    const serving = region.serving ? `${region.serving.commit} ${region.ready}/${region.size}` : first
    line(`  ${region.name.padEnd(12)} ${serving.padEnd(16)} ${region.active ? region.active.sentence : ""}`)
    if (region.processes?.some(({ name, declared }) => name !== "web" || declared !== undefined))
      line(`  ${"".padEnd(12)} ${processSummary(region)}`)
  }
  for (const { name, strength } of app.regions)
    if (strength)
      line(`  ${strength.attention ? "!" : "-"} ${strength.attention ?? `${name}: ${strength.sentence}`}`)
  const runtimes = Map.groupBy(app.regions, ({ serving }) => serving?.node)
  for (const [node, regions] of runtimes)
    if (node)
      line(
        `  runtime: Node ${node}${runtimes.size > 1 ? ` in ${regions.map(({ name }) => name).join(", ")}` : ""}`,
      )
  for (const { name, unverified } of app.regions)
    if (unverified) line(`  - ${name}: not verified yet: ${unverified.join(", ")}`)
  for (const { name, reachable = [] } of app.regions)
    for (const { commit, until } of reachable)
      line(`  - ${name}: open tabs can still reach ${commit}${untilWhen(until)}`)
  if (app.regions.some(({ reachable }) => reachable))
    line(`    To end that now, as after a security fix: immunity pools close ${app.app} --reason WHY`)
  for (const { region, state, sentence } of app.services ?? [])
    line(`  ${state === "failed" ? "!" : "-"} ${region}: ${sentence}`)
  for (const { region, sentence } of app.schedules ?? []) line(`  - ${region}: ${sentence}`)
  if (app.checks) line(`  required checks: ${app.checks.join(", ")}`)
  if (app.rollback) line(`  rollback: ${app.rollback.sentence}`)
  if (app.backup) line(`  backup: ${app.backup.sentence}`)
  if (app.cost) line(`  cost: ${app.cost}`)
  for (const { drill } of app.regions)
    if (drill) line(`  ${drill.state === "failed" ? "!" : "-"} drill ${drill.number}: ${drill.sentence}`)
  if (app.drill) line(`  ~ drill ${app.drill.number}: ${app.drill.sentence}`)
  for (const lock of app.locks) line(`  lock ${lock.id} (${lock.scope}) by ${lock.by}: ${lock.because}`)
  for (const { part, problem, informational } of app.problems)
    line(`  ${informational ? "-" : "!"} ${part}: ${problem}`)
  for (const warning of app.warnings ?? []) line(`  warning: ${warning}`)
}

/** `web 4/4 (scaled; 2 in immunity.yaml), worker 1/1` */
export const processSummary = ({ processes = [] }: RegionView): string =>
  processes
    .map(
      ({ name, ready, size, declared }) =>
        `${name} ${ready}/${size}${declared === undefined ? "" : ` (scaled; ${declared} in immunity.yaml)`}`,
    )
    .join(", ")

/** `status`: the application's, unless the view's own is about the same. Servers of released versions send fewer fields. */
export function printRollout(
  view: RolloutView,
  errors: readonly LoggedErrorView[] = [],
  status: StatusView | undefined = view.status,
): void {
  const { summary } = view
  line(
    `${view.app}#${summary.number}  ${summary.commit}  ${summary.word ?? summary.phase} in ${summary.region}`,
  )
  line(`  ${summary.sentence}`)
  if (status) printStatusBeside(status, summary)
  else if (view.behind) line(`  ${view.behind}`)
  if (view.major) line(`  ${view.major}`)
  if (view.search) line(`  ${view.search.sentence}`)
  line()
  const { look, account } = view
  if (account) printAccount(account, errors, summary.sentence)
  if (look) {
    const { rule, action, autonomy, because } = look.decision
    line(
      `  rule     ${rule} -> ${action} (${autonomy})${summary.sentence.includes(because) ? "" : `: ${because}`}`,
    )
    if (!account) for (const verdict of look.verdicts) line(`  ${verdictLine(verdict)}`)
    if (view.figuresNote) line(`  note     ${view.figuresNote}`)
    line(`  evidence ${look.evidence}`)
  }
  const { migration } = view
  if (migration) {
    line(`  data     ${migration.kind}: ${migration.paths.join(", ")}; ${migration.window}`)
    for (const promise of migration.shared) line(`  data     ${promise}`)
    if (migration.noWayBack) line(`  rollback is not possible: ${migration.noWayBack}`)
  }
  if (view.exploration) {
    const { sentence, job } = view.exploration
    line(`  browser  ${sentence}${job === undefined ? "" : `; its output: immunity logs ${job}`}`)
  }
  if (view.migrationTrial) line(`  data     the release command was ${view.migrationTrial.sentence}`)
  if (view.releaseCommand) {
    const { job, passed } = view.releaseCommand
    line(
      `  release  command ${passed === undefined ? "is running" : passed ? "succeeded" : "failed"}; its output: immunity logs ${job}`,
    )
  }
  for (const { job, name, passed, because } of view.tests)
    line(
      `  test     ${because ?? `${name} ${passed === undefined ? "is running" : "passed"}`}; its output: immunity logs ${job}`,
    )
  for (const sentence of view.hooks ?? []) line(`  hook     ${sentence}`)
  if (view.bound) line(`  ramp     ${view.bound}`)
  for (const sentence of view.foresight) line(`  detects  ${sentence}`)
  for (const sentence of view.rehearsals) line(`  tested   ${sentence}`)
  const { minutes, extra, says } = view.cost
  if (minutes > 0 || extra > 0)
    line(`  cost     ${minutes} extra instance-minutes so far; extra instances now: ${extra}`)
  for (const sentence of says) line(`  size     ${sentence}`)
  if (view.harm.bad > 0 && !account?.impact.length)
    line(
      `  impact   ${view.harm.bad} of ${view.harm.requests} requests failed${view.harm.milliseconds > 0 ? ` in ${Math.round(view.harm.milliseconds / 1000)}s` : ""}`,
    )
  if (view.back)
    line(`  rollback all traffic was on ${view.back.to} ${view.back.milliseconds / 1000}s after the decision`)
  if (summary.wait) line(`  ${waitLine(summary.wait, summary.phase)}`)
  const actions = view.suggested ?? view.actions
  if (summary.proposal) line(`  proposed ${summary.proposal}`)
  if (actions.length > 0)
    line(
      `  possible ${actions.map((action) => `immunity ${action} ${view.app}#${summary.number}`).join("   |   ")}`,
    )
}

/** The sentence of a held rollout has already given the reason. */
function waitLine(wait: NonNullable<RolloutView["summary"]["wait"]>, phase: string): string {
  if (phase !== "holding") return `waiting  for ${wait.for}${untilWhen(wait.until)}; then ${wait.then}`
  return `then     ${wait.then}${wait.until === undefined ? "" : `, if nothing changes by ${minute(wait.until)}`}`
}

function printStatusBeside(status: StatusView, summary: RolloutView["summary"]): void {
  if (status.rollout !== summary.number) line(`  ${headline(status)}`, status.tone)
  // The sentence of a lock or a quarantine is the rollout's own reason again.
  else if (summary.tone === "bad" && status.word !== summary.word)
    line(`  Status: ${status.word}`, status.tone)
  else if (status.sentence !== summary.sentence) line(`  ${headline(status)}`, status.tone)
  line(`  ${status.todo}`)
}

function verdictLine(verdict: VerdictView): string {
  return `${verdict.kind.toUpperCase().padEnd(8)} ${verdict.metric}${verdict.critical ? " (critical)" : ""}: ${verdict.because}`
}

export function printTimeline(entries: readonly TimelineEntry[]): void {
  const days = new Set(entries.map(({ at }) => new Date(at).toDateString())).size
  const when = (at: number) =>
    days > 1 ? new Date(at).toISOString().slice(0, 19).replace("T", " ") : clock(at)
  for (const entry of entries) line(`${when(entry.at)}  ${entry.title}  (${entry.by}: ${entry.because})`)
}

export function printInstances(instances: readonly InstanceView[]): void {
  for (const instance of instances) {
    const notes = [
      instance.refusing && "receives no traffic: it refuses connections or fails the router's health checks",
      instance.kept && "kept for instant rollback",
      instance.leaving && `stopping: ${instance.leaving}`,
      instance.process && `process: ${instance.process}`,
      ...instance.modified.map((path) => `modified: ${path}`),
    ]
    line(
      `${instance.id.padEnd(28)} ${instance.commit} ${instance.state.padEnd(9)} ${String(instance.weight).padStart(5)} %  ${instance.address ?? ""}  ${notes.filter(Boolean).join("; ")}`,
    )
  }
}
