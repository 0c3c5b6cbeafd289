import type { Action } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { Clients } from "./clients.ts"
import { ignoring, ignoringDenied } from "./errors.ts"
import { type Tags, tagsOf } from "./names.ts"
import { weightsIn } from "./rule-actions.ts"

export type TargetGroupAttributes = { readonly arn: string; readonly attributes: Tags }

/** The attributes that suit a group of any size, with AWS's defaults. Zonal settings could starve a small canary. */
const inheritable: Tags = {
  "load_balancing.algorithm.type": "round_robin",
  "load_balancing.algorithm.anomaly_mitigation": "off",
  "slow_start.duration_seconds": "0",
}

/**
 * The attributes that a new target group takes from the one with most of the rule's traffic; none if the role may
 * not read them. Throws if AWS would refuse another target group in the rule.
 */
export async function inheritedAttributes(clients: Clients, rule: string): Promise<Tags> {
  const { Rules } = await clients.elb.describeRules({ RuleArns: [rule] })
  const groups = (await readAttributes(clients, Rules?.[0]?.Actions ?? []).catch(ignoringDenied)) ?? []
  const sticky = groups.find(hasStickySessions)
  if (sticky) throw new Error(`${stickySessions.problem}; ${stickySessions.fix(sticky.arn)}`)
  const attributes = Object.entries(groups[0]?.attributes ?? {})
  return Object.fromEntries(
    attributes.filter(([key, value]) => key in inheritable && value !== inheritable[key]),
  )
}

/** The attributes of the target groups that these actions forward to, by falling weight. */
export function readAttributes(
  { elb }: Clients,
  actions: readonly Action[],
): Promise<readonly TargetGroupAttributes[]> {
  const arns = [...weightsIn(actions)].sort(([, a], [, b]) => b - a).map(([arn]) => arn)
  return Promise.all(
    arns.map(async (arn) => {
      const response = await elb
        .describeTargetGroupAttributes({ TargetGroupArn: arn })
        .catch(ignoring("TargetGroupNotFound"))
      return { arn, attributes: tagsOf(response?.Attributes) }
    }),
  )
}

export const hasStickySessions = ({ attributes }: TargetGroupAttributes): boolean =>
  attributes["stickiness.enabled"] === "true"

export const stickySessions = {
  problem:
    "a target group of aws.rule has sticky sessions, so AWS requires a permanent cookie that would keep clients on a release after its rollback",
  fix: (arn: string): string =>
    `keep sessions outside the instances, and run: aws elbv2 modify-target-group-attributes --target-group-arn ${arn} --attributes Key=stickiness.enabled,Value=false`,
}
