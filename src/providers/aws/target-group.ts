import type { CreateTargetGroupInput } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { RunPolicy } from "../../core/model/policy.ts"
import type { AwsSettings } from "../../ports/aws-settings.ts"
import type { GroupRequest } from "../../ports/compute.ts"
import type { Clients } from "./clients.ts"
import { ignoring } from "./errors.ts"
import { type Tags, tag, tagList, tagsOf, targetGroupName } from "./names.ts"

/** Returns its ARN. Safe to repeat. */
export async function createTargetGroup(
  clients: Clients,
  { id, run }: GroupRequest,
  { subnets, port, healthCodes = "200-399" }: AwsSettings,
  tags: Tags,
  attributes: Tags,
): Promise<string> {
  const { ec2, elb } = clients
  const owner = tags[tag.owner] ?? ""
  const { Subnets } = await ec2.describeSubnets({ SubnetIds: subnets })
  const created = await elb
    .createTargetGroup({
      Name: targetGroupName(owner, id),
      TargetType: "instance",
      Protocol: "HTTP",
      Port: port,
      VpcId: Subnets?.[0]?.VpcId,
      ...healthCheckOf(run),
      Matcher: { HttpCode: healthCodes },
      Tags: tagList(tags),
    })
    .catch(ignoring("DuplicateTargetGroupName"))
  const TargetGroupArn =
    created?.TargetGroups?.[0]?.TargetGroupArn ?? (await findTargetGroup(clients, id, owner))
  if (TargetGroupArn === undefined)
    throw new Error(`the target group of ${id} exists, but AWS does not list it yet`)
  const drainSeconds = within(0, Math.ceil(run.drain / 1_000), 3_600)
  await elb.modifyTargetGroupAttributes({
    TargetGroupArn,
    Attributes: tagList({ ...attributes, "deregistration_delay.timeout_seconds": String(drainSeconds) }),
  })
  return TargetGroupArn
}

/** The ARN of a group's target group, if it exists and has the owner's tag. */
export async function findTargetGroup(
  { elb }: Clients,
  id: string,
  owner: string,
): Promise<string | undefined> {
  const response = await elb
    .describeTargetGroups({ Names: [targetGroupName(owner, id)] })
    .catch(ignoringMissing)
  const arn = response?.TargetGroups?.[0]?.TargetGroupArn
  if (arn === undefined) return undefined
  const tags = await elb.describeTags({ ResourceArns: [arn] }).catch(ignoringMissing)
  return tagsOf(tags?.TagDescriptions?.[0]?.Tags)[tag.owner] === owner ? arn : undefined
}

export async function deleteTargetGroup({ elb }: Clients, TargetGroupArn: string): Promise<void> {
  await elb.deleteTargetGroup({ TargetGroupArn }).catch(ignoringMissing)
}

const ignoringMissing = ignoring("TargetGroupNotFound")

/** The nearest settings that a load balancer allows; its timeout must be shorter than its interval. */
function healthCheckOf({ health }: RunPolicy): Partial<CreateTargetGroupInput> {
  const timeout = within(2, Math.ceil(health.timeout / 1_000), 120)
  return {
    HealthCheckPath: health.path,
    HealthCheckTimeoutSeconds: timeout,
    HealthCheckIntervalSeconds: within(Math.max(5, timeout + 1), Math.ceil(health.every / 1_000), 300),
    HealthyThresholdCount: within(2, health.healthy, 10),
    UnhealthyThresholdCount: within(2, health.unhealthy, 10),
  }
}

const within = (min: number, value: number, max: number): number => Math.min(max, Math.max(min, value))
