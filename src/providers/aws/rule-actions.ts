import type { Action } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { Duration } from "../../core/model/time.ts"

const maxTargetGroups = 5
const maxWeight = 999

export type RulePlan = {
  /** Percent by target group ARN; empty to keep the rule's present weights. */
  readonly weights: ReadonlyMap<string, number>
  /** Our target groups, newest first. A load balancer checks only those that a rule names. */
  readonly attached: readonly string[]
  /** Ours that must leave the rule. */
  readonly detached: readonly string[]
  readonly stickiness: Duration | undefined
}

/** The actions of a rule under a plan. Actions before the final one, such as authentication, stay. */
export function ruleActions(current: readonly Action[], plan: RulePlan): Action[] {
  const leading = current
    .filter((action) => !isFinal(action))
    .sort((a, b) => (a.Order ?? 0) - (b.Order ?? 0))
    .map(withExistingSecret)
  const weights = weightsFor(weightsIn(current), plan)
  const TargetGroups = [...weights].map(([TargetGroupArn, Weight]) => ({ TargetGroupArn, Weight }))
  const seconds = isSticky(plan) ? Math.round((plan.stickiness ?? 0) / 1_000) : undefined
  const TargetGroupStickinessConfig = { Enabled: seconds !== undefined, DurationSeconds: seconds }
  const final: Action =
    weights.size > 0
      ? { Type: "forward", ForwardConfig: { TargetGroups, TargetGroupStickinessConfig } }
      : { Type: "fixed-response", FixedResponseConfig: { StatusCode: "503", ContentType: "text/plain" } }
  return [...leading, final].map((action, i) => ({ ...action, Order: i + 1 }))
}

/** Equal for actions that distribute traffic in the same way. */
export function routingOf(actions: readonly Action[]): string {
  const { Enabled, DurationSeconds } = actions.find(isFinal)?.ForwardConfig?.TargetGroupStickinessConfig ?? {}
  return JSON.stringify([[...weightsIn(actions)].sort(), Enabled ? Number(DurationSeconds) : 0])
}

/**
 * The wanted actions without their idle target groups, if they move all traffic to one group. AWS accepts a single
 * target group even if it has sticky sessions.
 */
export function withoutIdleGroups(
  current: readonly Action[],
  wanted: readonly Action[],
): Action[] | undefined {
  const serving = (actions: readonly Action[]) => [...weightsIn(actions)].filter(([, weight]) => weight > 0)
  const [only, ...others] = serving(wanted)
  if (!only || others.length > 0 || serving(current).every(([arn]) => arn === only[0])) return undefined
  const TargetGroups = [{ TargetGroupArn: only[0], Weight: only[1] }]
  return wanted.map((action) =>
    isFinal(action) ? { ...action, ForwardConfig: { ...action.ForwardConfig, TargetGroups } } : action,
  )
}

/** A cookie outranks the weights, even a weight of 0. Stickiness ends with the split, so a rollback reaches everyone. */
const isSticky = ({ stickiness, weights }: RulePlan): boolean =>
  stickiness !== undefined && [...weights.values()].filter((weight) => weight > 0).length > 1

function weightsFor(current: ReadonlyMap<string, number>, plan: RulePlan): ReadonlyMap<string, number> {
  const remaining = [...current].filter(([arn]) => !plan.detached.includes(arn))
  const serving = (plan.weights.size > 0 ? scaled(plan.weights) : remaining).filter(
    ([, weight]) => weight > 0,
  )
  // The target group that served before the first release stays in the rule, and takes over if ours are gone.
  const foreign = remaining.map(([arn]) => arn).filter((arn) => !plan.attached.includes(arn))
  // A cookie from an earlier rollout would send its client to a standby group.
  const standby = isSticky(plan) ? [] : plan.attached
  const weights = new Map(serving)
  for (const arn of [...standby, ...foreign])
    if (!weights.has(arn) && weights.size < maxTargetGroups) weights.set(arn, 0)
  const fallback = foreign.find((arn) => weights.has(arn)) ?? standby[0]
  if (serving.length === 0 && fallback !== undefined) weights.set(fallback, 1)
  return weights
}

/** Whole percentages stay readable; others use the whole range, and none is rounded to 0. */
function scaled(percents: ReadonlyMap<string, number>): readonly (readonly [string, number])[] {
  const factor = [...percents.values()].every(Number.isInteger) ? 1 : maxWeight / 100
  return [...percents].map(([arn, percent]) => [
    arn,
    percent > 0 ? Math.max(1, Math.round(percent * factor)) : 0,
  ])
}

/** The weights of the target groups that these actions forward to, by ARN. */
export function weightsIn(actions: readonly Action[]): ReadonlyMap<string, number> {
  const forward = actions.find(({ Type }) => Type === "forward")
  const single = forward?.TargetGroupArn ? [{ TargetGroupArn: forward.TargetGroupArn, Weight: 1 }] : []
  const listed = forward?.ForwardConfig?.TargetGroups ?? []
  return new Map(
    (listed.length > 0 ? listed : single).map(({ TargetGroupArn = "", Weight = 1 }) => [
      TargetGroupArn,
      Weight,
    ]),
  )
}

const isFinal = ({ Type }: Action): boolean =>
  Type === "forward" || Type === "redirect" || Type === "fixed-response"

/** AWS never returns the client secret, and requires this flag to keep it. */
const withExistingSecret = (action: Action): Action =>
  action.AuthenticateOidcConfig
    ? {
        ...action,
        AuthenticateOidcConfig: { ...action.AuthenticateOidcConfig, UseExistingClientSecret: true },
      }
    : action
