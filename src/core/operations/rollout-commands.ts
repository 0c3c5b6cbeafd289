import { blockerOf } from "../conditions/blockers.ts"
import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import type { EarnedAction } from "../model/policy.ts"
import { artifactGone } from "../releases/artifact-retention.ts"
import { dataBarrier } from "../releases/data-barrier.ts"
import { rollbackBarrier } from "../releases/migrations.ts"
import { revertConfiguration } from "../releases/revert-configuration.ts"
import { pendingRollback } from "../releases/rollback-target.ts"
import { adoptConfiguration, select, withCurrentConfiguration } from "../releases/selection.ts"
import { startBarrier } from "../releases/unsafe-start.ts"
import { advanceStep, startProvisioning } from "../rollout/advance.ts"
import { halt } from "../rollout/hold.ts"
import { evidenceToOverrule } from "../rollout/overruled.ts"
import { explainQueueHalt, pendingCheck } from "../rollout/queued-checks.ts"
import { fallbackPool, mayLeave, rollBack } from "../rollout/rollback.ts"
import type { Release } from "../state/application.ts"
import type { Command } from "../state/input.ts"
import { proposalOf, proposedStop } from "../state/proposal.ts"
import { queueHaltOf, type Rollout, terminal } from "../state/rollout.ts"
import { blockedTwins } from "../state/soundness.ts"
import { queue } from "./promotion.ts"

export function withRollout(
  draft: Draft,
  number: number,
  then: (rollout: Rollout) => Refusal | undefined,
): Refusal | undefined {
  const rollout = draft.rollout(number)
  return rollout ? then(rollout) : refuse("unknown", `${draft.state.app} has no rollout ${number}`)
}

export function approve(
  draft: Draft,
  rollout: Rollout,
  { reason, bound, proof, proposal: seen }: Extract<Command, { readonly type: "approve" }>,
  by: string,
): Refusal | undefined {
  const { phase } = rollout
  const release = draft.state.releases[rollout.release]
  if (bound.digest && bound.digest !== release?.digest)
    return refuse(
      "stale",
      "the artifact has changed since you reviewed it; review the rollout and approve again",
    )
  const changed = refusalOfChangedProposal(rollout, seen)
  if (changed) return changed
  if (phase.name === "holding") {
    const { evidence, decision } = rollout.lastEvaluation ?? {}
    const { proposal } = phase.hold
    // Evaluations reconfirm a rollback every few seconds, so only a different decision voids the approval.
    const isConfirmed = proposedStop(rollout) !== undefined && (seen ?? decision?.action) === proposal
    if (bound.evidence && bound.evidence !== evidence && !isConfirmed)
      return refuse(
        "stale",
        "there is newer evidence than you reviewed; review the rollout and approve again",
      )
    return applyProposal(draft, rollout, reason)
  }
  const halted = refusalOfQueueHalt(draft, rollout, "an approval")
  if (halted) return halted
  if (phase.name !== "queued" || !phase.gate)
    return refuse("wrong-phase", `rollout ${rollout.number} is not waiting for approval; it is ${phase.name}`)
  if (rollout.approval) return refuse("wrong-phase", `already approved by ${rollout.approval.by}`)
  if (bound.evidence && bound.evidence !== phase.gate.evidence)
    return refuse(
      "stale",
      "the evidence has changed since you reviewed it; review the rollout and approve again",
    )
  if (phase.gate.notAuthor && proof?.signedIn === false)
    return refuse(
      "not-allowed",
      "authors cannot approve their own release in this region, so your identity must be verified: sign in as yourself",
    )
  if (phase.gate.notAuthor && by === nobody)
    return refuse(
      "not-allowed",
      "authors cannot approve their own release in this region, so identify yourself: set IMMUNITY_ACTOR or the x-immunity-actor header",
    )
  if (phase.gate.notAuthor && release && wrote(release, [by, ...(proof?.addresses ?? [])])) {
    return refuse(
      "not-allowed",
      "you wrote or configured this release, so you cannot approve it in this region; ask another approver",
    )
  }
  const blocked = blockerOf(draft, "advance", rollout)
  if (blocked?.why === "locked") return refuse("locked", blocked.because)
  const proven = {
    ...((bound.digest || bound.evidence) && { saw: bound }),
    ...(proof?.signedIn && { signedIn: true as const }),
  }
  draft.add({ type: "gate-approved", rollout: rollout.number, reason, ...proven }, reason)
  return undefined
}

/** A response to one proposal must not apply or decline another. */
function refusalOfChangedProposal(rollout: Rollout, seen: EarnedAction | undefined): Refusal | undefined {
  const action = proposalOf(rollout)?.action
  if (seen === undefined || seen === action) return undefined
  const present = action ? `its proposal is now: ${action}` : "it has no proposal now"
  return refuse(
    "stale",
    `you answered a proposed ${seen} of rollout ${rollout.number}, but ${present}; review the rollout again`,
  )
}

/** Only an acceptance that names the findings ends a halt in the queue, because they may concern users' data. */
function refusalOfQueueHalt({ state }: Draft, rollout: Rollout, attempt: string): Refusal | undefined {
  const halted = explainQueueHalt(state, rollout)
  return (
    halted &&
    refuse(
      "wrong-phase",
      `rollout ${rollout.number} is halted by its ${halted.title}, and ${attempt} does not accept the findings. ${halted.advice}`,
    )
  )
}

/** The name of a command without an author. */
const nobody = "operator"

/** Whether one of the user's names or email addresses is an author of the release, ignoring case. */
function wrote({ author, email, configuredBy }: Release, known: readonly string[]): boolean {
  const authors = [author, email, ...configuredBy].map((name) => name.toLowerCase())
  return known.some((name) => authors.includes(name.toLowerCase()))
}

function applyProposal(draft: Draft, rollout: Rollout, reason: string): Refusal | undefined {
  if (rollout.phase.name !== "holding" || rollout.phase.hold.proposal === undefined) {
    return refuse(
      "wrong-phase",
      `rollout ${rollout.number} is held for a reason that approval cannot resolve; see immunity status`,
    )
  }
  const { proposal, because } = rollout.phase.hold
  if (proposal === "rollback") {
    rollBack(draft, rollout, {
      because,
      automatic: false,
      judged: true,
      evidence: rollout.lastEvaluation?.evidence,
    })
    return undefined
  }
  if (proposal === "halt") {
    halt(draft, rollout, because, rollout.lastEvaluation?.evidence, rollout.phase.hold.rule)
    return undefined
  }
  const blocked = blockerOf(draft, "advance", rollout)
  if (blocked) return refuse(blocked.why, blocked.because)
  draft.add({ type: "hold-ended", rollout: rollout.number, because: reason }, reason)
  const current = draft.rollout(rollout.number)
  if (current) advanceStep(draft, current)
  return undefined
}

export function reject(draft: Draft, rollout: Rollout, reason: string): Refusal | undefined {
  if (rollout.phase.name === "queued") {
    draft.add({ type: "gate-rejected", rollout: rollout.number, reason }, reason)
    revertConfiguration(draft, rollout)
    return undefined
  }
  if (rollout.phase.name === "holding" && rollout.phase.hold.proposal !== undefined) {
    return rollback(draft, rollout, reason, true)
  }
  return refuse(
    "wrong-phase",
    `rollout ${rollout.number} is not waiting for a decision; it is ${rollout.phase.name}`,
  )
}

export function haltRollout(draft: Draft, rollout: Rollout, reason: string, by: string): Refusal | undefined {
  const { phase } = rollout
  if (phase.name === "queued") {
    draft.add({ type: "rollout-cancelled", rollout: rollout.number, because: reason }, reason)
    revertConfiguration(draft, rollout)
    return undefined
  }
  if (phase.name === "aborting" || phase.name === "rolling-back")
    return refuse("wrong-phase", "the rollout is already being rolled back")
  if (terminal(phase))
    return refuse("wrong-phase", `rollout ${rollout.number} has already finished: ${phase.name}`)
  halt(draft, rollout, `halted by ${by}: ${reason}`, rollout.lastEvaluation?.evidence)
  return undefined
}

export function rollback(
  draft: Draft,
  rollout: Rollout,
  reason: string,
  rejected?: true,
): Refusal | undefined {
  const { phase } = rollout
  if (phase.name === "queued") return haltRollout(draft, rollout, reason, "a person")
  if (phase.name === "aborting" || phase.name === "rolling-back") return undefined
  const serving = draft.region(rollout.region)?.stable === rollout.number
  if (terminal(phase) && !(phase.name === "succeeded" && serving)) {
    return refuse(
      "wrong-phase",
      `rollout ${rollout.number} has finished (${phase.name}) and receives no traffic; there is nothing to roll back`,
    )
  }
  if (terminal(phase) && draft.region(rollout.region)?.active !== undefined) {
    return refuse(
      "wrong-phase",
      `${rollout.region} is busy with rollout ${draft.region(rollout.region)?.active}; halt or roll that back first`,
    )
  }
  const forward = rollbackBarrier(draft.state, rollout, draft.at)
  if (forward) return refuse("not-allowed", forward)
  if (rollout.hadTraffic && !mayLeave(draft, rollout) && fallbackPool(draft.state, rollout) === undefined) {
    return refuse("not-allowed", "this region has no standby release to roll back to")
  }
  const region = draft.region(rollout.region)
  const previous = draft.rollout(rollout.from ?? 0)
  const unsafe = region && previous && startBarrier(draft.state, region, previous, previous.release, draft.at)
  if (unsafe && rollout.hadTraffic) return unsafe
  rollBack(draft, rollout, {
    because: reason,
    automatic: false,
    judged: rollout.hadTraffic,
    rejected,
    evidence: rollout.lastEvaluation?.evidence,
  })
  return undefined
}

export function resume(
  draft: Draft,
  { rollout: number, reason, proposal: seen }: Extract<Command, { readonly type: "resume" }>,
): Refusal | undefined {
  if (number === undefined) {
    if (!draft.state.paused && !draft.state.ahead) {
      const halted = Object.values(draft.state.rollouts).findLast(queueHaltOf)
      return halted
        ? continueRollout(draft, halted, reason)
        : refuse("wrong-phase", `${draft.state.app} is not paused`)
    }
    draft.add({ type: "app-resumed", reason }, reason)
    return undefined
  }
  return withRollout(
    draft,
    number,
    (rollout) =>
      refusalOfChangedProposal(rollout, seen) ??
      continueRollout(draft, rollout, reason, proposedStop(rollout)?.action),
  )
}

/** Ends a hold and dismisses a suspicion. `declined`: the proposed action that this overrules. */
export function continueRollout(
  draft: Draft,
  rollout: Rollout,
  reason: string,
  declined?: EarnedAction,
): Refusal | undefined {
  const { number, phase } = rollout
  const check = pendingCheck(rollout)
  if (check)
    return (
      refusalOfQueueHalt(draft, rollout, "resuming it") ??
      refuse(
        "wrong-phase",
        `rollout ${number} is not halted; it continues automatically if its ${check.title} passes`,
      )
    )
  if (phase.name !== "holding" && !rollout.suspicion)
    return refuse("wrong-phase", `rollout ${number} is not held or halted; it is ${phase.name}`)
  // Declining gives the release no more traffic, so it is possible during a freeze or under a lock.
  const mayGainTraffic = phase.name === "holding" && (!declined || phase.hold.weight === "zero")
  const blocked = mayGainTraffic && blockerOf(draft, "advance", rollout)
  if (blocked) return refuse(blocked.why, `${blocked.because}. Resolve that first`)
  if (rollout.suspicion) draft.add({ type: "suspicion-ended", rollout: number, dismissed: true }, reason)
  if (phase.name !== "holding") return undefined
  // Measurements from before the answer would dilute any graver harm after it.
  const isAfresh = phase.hold.weight === "zero" || declined !== undefined
  draft.add(
    {
      type: "hold-ended",
      rollout: number,
      because: reason,
      ...(isAfresh && { afresh: true }),
      ...(declined && { declined: { action: declined, overruled: evidenceToOverrule(rollout) } }),
    },
    reason,
  )
  if (declined && phase.during.name === "provisioning") startProvisioning(draft, rollout, phase.during.step)
  return undefined
}

export function retry(draft: Draft, rollout: Rollout, reason: string): Refusal | undefined {
  const { state } = draft
  if (
    !terminal(rollout.phase) ||
    (rollout.phase.name === "succeeded" && state.quarantine[rollout.release]?.rollout !== rollout.number)
  ) {
    return refuse(
      "wrong-phase",
      `rollout ${rollout.number} is ${rollout.phase.name}; only an unsuccessful rollout can be retried`,
    )
  }
  const region = draft.region(rollout.region)
  const release = state.releases[rollout.release]
  if (!region || !release)
    return refuse("unknown", "the rollout's region or artifact no longer exists; push a new commit")
  if (region.active !== undefined)
    return refuse(
      "wrong-phase",
      `${region.name} is busy with rollout ${region.active}; wait for it to finish, or halt it`,
    )
  const blocked = blockerOf(draft, "advance", rollout)
  if (blocked) return refuse(blocked.why, blocked.because)
  const gone = artifactGone(state, release)
  if (gone) return refuse("not-allowed", gone)
  const barrier = dataBarrier(state, release.id, state.regions, draft.at) ?? pendingRollback(state)
  if (barrier) return barrier
  for (const id of [release.id, ...blockedTwins(state, release.id)])
    if (state.quarantine[id]) draft.add({ type: "quarantine-lifted", release: id, reason }, reason)
  if (state.revertedRelease === release.id) adoptConfiguration(draft, release.configuration, reason)
  // A value that was missing may have caused the failure.
  const configured = withCurrentConfiguration(draft, release, reason)
  select(draft, configured, reason)
  queue(draft, region, configured, state.regions.indexOf(region))
  return undefined
}
