import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { instanceSpec, runIn } from "../instances/instance-spec.ts"
import { isLeft } from "../instances/servers.ts"
import type { AppName, JobId } from "../model/ids.ts"
import type { Duration } from "../model/time.ts"
import type { Application, Region, Run } from "../state/application.ts"
import { isStopped } from "../state/data-jobs.ts"
import type { Effect } from "../state/effects.ts"
import type { Command, Fact, ServerFacts } from "../state/input.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { chosenRegions } from "./chosen-regions.ts"

const maxActiveRuns = 10
/** Includes copying the artifact to the server. */
const startTimeout: Duration = 300_000

export const runJobId = (app: AppName, runId: string): JobId => `${app}-run-${runId}`

export const activeRuns = ({ runs = [] }: Application): readonly Run[] => runs.filter(({ result }) => !result)

/** Starts a one-off command. Locks, freezes and maintenance do not apply, because no release changes. */
export function startRun(
  draft: Draft,
  { runId, region: name, command, service, timeout, session, reason }: Extract<Command, { type: "run" }>,
): Refusal | undefined {
  const { state, limits } = draft
  if (limits.killed) return refuse("wrong-phase", "the kill switch is set; lift it before you run a command")
  if (command.trim() === "" || command.includes("\0"))
    return refuse("bad-request", "command is empty or contains a NUL character; give a command such as sh")
  const job = runJobId(state.app, runId)
  if (state.runs?.some((run) => run.job === job))
    return refuse("wrong-phase", `runId ${runId} has already been used; generate a new one`)
  if (activeRuns(state).length >= maxActiveRuns)
    return refuse(
      "no-room",
      `${state.app} is at its limit of ${maxActiveRuns} one-off commands; wait for one to finish`,
    )
  const regions = chosenRegions(state, name)
  if ("code" in regions) return regions
  const [rollout] = regions.flatMap((region) => servingRollout(state, region) ?? [])
  if (!rollout)
    return refuse(
      "wrong-phase",
      `${state.app} has no release in ${name ?? "production"} yet; wait for its first rollout to start`,
    )
  const { number: pool, region, release } = rollout
  const services = rollout.policy.run.compose?.containers.map((container) => container.name) ?? []
  if (service !== undefined && !services.includes(service))
    return refuse(
      "bad-request",
      services.length > 0
        ? `service is ${service}; use one of ${services.join(", ")}, or immunity services console for a database`
        : `service is ${service}, but ${state.app} does not run from a Compose file; leave it out`,
    )
  const server = regionPolicy(rollout).servers.find((candidate) => !isLeft(state, candidate))
  if (server === undefined)
    return refuse("no-room", `every server of ${region} is unreachable or drained; see immunity servers`)
  draft.add(
    {
      type: "run-started",
      job,
      server,
      region,
      pool,
      release,
      command,
      ...(service && { service }),
      timeout,
      session,
    },
    reason,
  )
  return undefined
}

/** A queued release may still need approval, so its code must not see the region's secrets. */
function servingRollout(app: Application, region: Region): Rollout | undefined {
  const [stable, active] = [stableIn(app, region), activeIn(app, region)]
  if (!active || active.phase.name === "queued") return stable
  // A stopped region has no weights, and only the newer release can revert its migration.
  if (isStopped(app, region.name)) return active
  return !stable || (region.weights[active.number] ?? 0) > 50 ? active : stable
}

export const runEffects = (app: Application): readonly Effect[] =>
  activeRuns(app).flatMap(({ job: id, server, timeout, session, ...run }): readonly Effect[] => {
    const [release, rollout] = [app.releases[run.release], app.rollouts[run.pool]]
    if (!release || !rollout || app.removed) return []
    const spec = instanceSpec(
      release,
      run.region,
      { id, server },
      { ...runIn(rollout.policy.run, run.service), start: run.command },
    )
    return [{ kind: "run-job", job: { kind: "task", id, server, timeout, instance: { ...spec, session } } }]
  })

export function endRun(draft: Draft, { job, outcome, exitCode }: Extract<Fact, { type: "job-ended" }>): void {
  const run = activeRuns(draft.state).find((active) => active.job === job)
  if (!run) return
  const failure = outcome.kind === "failed" ? outcome.because : "its exit code is unknown"
  const result = exitCode === undefined ? { failure } : { exitCode }
  draft.conclude({ type: "run-ended", job, result }, `started by ${run.by}`)
}

/** Ends the runs for which no agent will report a result. */
export function abandonRuns(draft: Draft, servers: readonly ServerFacts[]): void {
  for (const { job, server, at, timeout, by } of activeRuns(draft.state)) {
    const jobs = servers.find((facts) => facts.server === server)?.jobs
    if (jobs?.includes(job) || draft.at < at + startTimeout + (jobs ? 0 : timeout)) continue
    const failure = jobs
      ? `server ${server} did not accept it within ${startTimeout / 60_000} minutes`
      : `server ${server} is unreachable, so its result is unknown`
    draft.conclude({ type: "run-ended", job, result: { failure }, abandoned: true }, `started by ${by}`)
  }
}
