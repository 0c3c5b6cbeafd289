import type { AutoScalingGroup } from "@aws-sdk/client-auto-scaling"
import type { Instance } from "@aws-sdk/client-ec2"
import type { TargetHealth } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { GroupId } from "../../core/model/ids.ts"
import { allPages, type Clients } from "./clients.ts"
import { ignoring, ignoringMissing } from "./errors.ts"
import { type Tags, tag, tagsOf } from "./names.ts"
import { weightsIn } from "./rule-actions.ts"

/** One group as AWS reported it; each part may be out of date. */
export type GroupReading = {
  readonly id: GroupId
  readonly tags: Tags
  /** Absent while only its launch template exists. */
  readonly scalingGroup: AutoScalingGroup | undefined
  /** By instance ID. */
  readonly instances: ReadonlyMap<string, Instance>
  readonly targets: ReadonlyMap<string, TargetHealth>
  /** Its targets are unused because its rule does not name it, rather than because of their zone. */
  readonly isOutsideRule?: boolean
  /** AWS's message about the last launch, if it failed and the group lacks instances. */
  readonly launchFailure: string | undefined
}

/** All groups of one owner in one AWS Region. */
export async function readGroups(clients: Clients, owner: string): Promise<readonly GroupReading[]> {
  const { ec2, autoScaling } = clients
  const Filters = [{ Name: `tag:${tag.owner}`, Values: [owner] }]
  const [templates, scalingGroups, instances] = await Promise.all([
    allPages(
      (NextToken) => ec2.describeLaunchTemplates({ Filters, MaxResults: 200, NextToken }),
      (page) => page.LaunchTemplates,
    ),
    allPages(
      (NextToken) => autoScaling.describeAutoScalingGroups({ Filters, MaxRecords: 100, NextToken }),
      (page) => page.AutoScalingGroups,
    ),
    allPages(
      (NextToken) => ec2.describeInstances({ Filters, MaxResults: 1_000, NextToken }),
      (page) => page.Reservations?.flatMap(({ Instances = [] }) => Instances),
    ),
  ])
  const named = [
    ...templates.map(({ LaunchTemplateName, Tags }) => [LaunchTemplateName, tagsOf(Tags)] as const),
    ...scalingGroups.map(({ AutoScalingGroupName, Tags }) => [AutoScalingGroupName, tagsOf(Tags)] as const),
  ]
  // A copy that an operator made in the console has the same tags under another name.
  const groups = new Map(
    named.flatMap(([name, tags]) =>
      name !== undefined && tags[tag.group] === name && tags[tag.owner] === owner
        ? [[name, tags] as const]
        : [],
    ),
  )
  const byId = new Map(instances.map((instance) => [instance.InstanceId ?? "", instance]))
  return Promise.all(
    [...groups].map(async ([id, tags]): Promise<GroupReading> => {
      const scalingGroup = scalingGroups.find(({ AutoScalingGroupName }) => AutoScalingGroupName === id)
      const targetGroup = scalingGroup?.TargetGroupARNs?.[0]
      const [targets, launchFailure] = await Promise.all([
        readTargets(clients, targetGroup),
        scalingGroup && readLaunchFailure(clients, scalingGroup),
      ])
      const isUnused = [...targets.values()].some(({ Reason }) => Reason === "Target.NotInUse")
      const isOutsideRule = isUnused && !(await isInRule(clients, tags[tag.rule] ?? "", targetGroup ?? ""))
      return { id, tags, scalingGroup, instances: byId, targets, isOutsideRule, launchFailure }
    }),
  )
}

async function readTargets(
  { elb }: Clients,
  TargetGroupArn: string | undefined,
): Promise<GroupReading["targets"]> {
  if (TargetGroupArn === undefined) return new Map()
  const response = await elb.describeTargetHealth({ TargetGroupArn }).catch(ignoring("TargetGroupNotFound"))
  return new Map(
    response?.TargetHealthDescriptions?.map(({ Target, TargetHealth = {} }) => [
      Target?.Id ?? "",
      TargetHealth,
    ]),
  )
}

async function isInRule({ elb }: Clients, rule: string, targetGroup: string): Promise<boolean> {
  const response = await elb.describeRules({ RuleArns: [rule] }).catch(ignoring("RuleNotFound"))
  return weightsIn(response?.Rules?.[0]?.Actions ?? []).has(targetGroup)
}

async function readLaunchFailure(
  { autoScaling }: Clients,
  { AutoScalingGroupName, DesiredCapacity = 0, Instances = [] }: AutoScalingGroup,
): Promise<string | undefined> {
  const launched = Instances.filter(({ LifecycleState = "" }) => /^(Pending|InService)/.test(LifecycleState))
  if (launched.length >= DesiredCapacity) return undefined
  const response = await autoScaling
    .describeScalingActivities({ AutoScalingGroupName, MaxRecords: 20 })
    .catch(ignoringMissing)
  // The newest activity comes first.
  const launch = response?.Activities?.find(({ Description }) => Description?.startsWith("Launching"))
  return launch?.StatusCode === "Failed" || launch?.StatusCode === "Cancelled"
    ? launch.StatusMessage
    : undefined
}
