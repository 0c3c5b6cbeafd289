import type { Draft } from "../evolve/draft.ts"
import { instanceSpec } from "../instances/instance-spec.ts"
import { isLost } from "../instances/servers.ts"
import { needsPause, statementOf } from "../model/bridge.ts"
import type { JobId } from "../model/ids.ts"
import type { Duration } from "../model/time.ts"
import type { Application, ReleaseJob } from "../state/application.ts"
import { type Effect, inTransit } from "../state/effects.ts"
import type { JobOutcome, ServerFacts } from "../state/input.ts"
import { bridgesOf } from "../state/pause.ts"
import type { Rollout } from "../state/rollout.ts"

/** The agent gives up sooner on a table that stays locked. */
const timeout: Duration = 3_600_000

/** Prepares the bridges that need it, between the start of a release job and that of its command. */
export function prepareBridges(draft: Draft, rollout: Rollout, job: JobId): void {
  if (bridgesOf(rollout).every(needsPause)) return
  draft.conclude(
    { type: "bridge-started", rollout: rollout.number, bridging: { id: `${job}-before`, step: "before" } },
    "a trigger fills each new required column until it has its default",
  )
}

/** Ends a release job whose command has ended, after its bridges. Those are due even if the command has failed. */
export function endReleaseJob(
  draft: Draft,
  { rollout: number, job }: ReleaseJob,
  failure: string | undefined,
): void {
  const rollout = draft.rollout(number)
  const bridges = rollout ? bridgesOf(rollout) : []
  if (bridges.length === 0) return concludeReleaseJob(draft, number, job, failure)
  const bridging = { id: `${job}-after`, step: "after", ...(failure !== undefined && { failure }) } as const
  draft.conclude({ type: "bridge-started", rollout: number, bridging }, bridges.map(statementOf).join("; "))
}

function concludeReleaseJob(draft: Draft, rollout: number, job: JobId, failure: string | undefined): void {
  draft.conclude(
    { type: "release-command-ended", rollout, job, ...(failure !== undefined && { failure }) },
    failure ?? "exit code 0",
  )
}

export function endBridgeJob(draft: Draft, id: JobId, outcome: JobOutcome): void {
  const { releaseJob } = draft.state
  if (releaseJob?.bridging?.id !== id) return
  const { rollout: number, job, bridging } = releaseJob
  const failure = outcome.kind === "failed" ? outcome.because : undefined
  draft.conclude(
    { type: "bridge-ended", rollout: number, step: bridging.step, ...(failure !== undefined && { failure }) },
    failure ??
      (bridging.step === "before" ? "the release command runs next" : "the previous release can insert rows"),
  )
  if (bridging.step === "before") {
    if (failure !== undefined)
      endReleaseJob(
        draft,
        releaseJob,
        `it did not run, because its bridges could not be prepared: ${failure}`,
      )
    return
  }
  // Without a pause, the triggers stay and do the work of the defaults.
  if (failure !== undefined && bridging.failure === undefined && draft.rollout(number)?.pause)
    draft.conclude(
      { type: "pause-planned", rollout: number, purpose: "cutover" },
      "the previous release cannot insert rows without the defaults, so only the new one starts",
    )
  concludeReleaseJob(draft, number, job, bridging.failure)
}

/** Gives up a job whose server is lost, or has not accepted it although its rollout has long ended. */
export function abandonBridgeJob(draft: Draft, servers: readonly ServerFacts[]): void {
  const { bridging, server = "", rollout = 0 } = draft.state.releaseJob ?? {}
  if (!bridging) return
  const isOverdue = draft.at >= (draft.rollout(rollout)?.endedAt ?? Number.POSITIVE_INFINITY) + 2 * inTransit
  const isRefused =
    isOverdue && servers.find((one) => one.server === server)?.jobs?.includes(bridging.id) === false
  if (isRefused || isLost(draft.state, server))
    endBridgeJob(draft, bridging.id, { kind: "failed", because: `server ${server} did not carry it out` })
}

export function bridgeEffects({ releaseJob, rollouts, releases }: Application): readonly Effect[] {
  const rollout = rollouts[releaseJob?.rollout ?? 0]
  const release = releases[rollout?.release ?? ""]
  if (!releaseJob?.bridging || !rollout || !release) return []
  const [{ id, step }, { server }] = [releaseJob.bridging, releaseJob]
  const instance = instanceSpec(release, rollout.region, { id, server }, rollout.policy.run)
  const job = { kind: "bridge", id, server, timeout, instance, step, bridges: bridgesOf(rollout) } as const
  return [{ kind: "run-job", job }]
}
