import type { AutoScalingGroup } from "@aws-sdk/client-auto-scaling"
import type { AwsSettings } from "../../ports/aws-settings.ts"
import type { GroupRequest } from "../../ports/compute.ts"
import type { Clients } from "./clients.ts"
import { ignoring, ignoringDenied, ignoringMissing } from "./errors.ts"
import { type Tags, tag, tagList, tagsOf } from "./names.ts"

export type ScalingGroupRequest = {
  readonly group: GroupRequest
  readonly settings: AwsSettings
  readonly tags: Tags
  readonly targetGroup: string | undefined
  /** The limit for scaling policies. */
  readonly max: number
}

/** Returns false if the group already existed. */
export async function createScalingGroup(clients: Clients, request: ScalingGroupRequest): Promise<boolean> {
  const { group, settings, tags, targetGroup, max } = request
  const created = await clients.autoScaling
    .createAutoScalingGroup({
      AutoScalingGroupName: group.id,
      LaunchTemplate: { LaunchTemplateName: group.id, Version: "1" },
      ...boundsOf(group, group.size, max),
      DesiredCapacity: group.size,
      VPCZoneIdentifier: settings.subnets.join(","),
      TargetGroupARNs: targetGroup === undefined ? undefined : [targetGroup],
      HealthCheckType: targetGroup === undefined ? "EC2" : "ELB",
      HealthCheckGracePeriod: Math.ceil(settings.startTimeout / 1_000),
      Tags: tagList(tags).map((one) => ({ ...one, PropagateAtLaunch: false })),
    })
    .catch(ignoring("AlreadyExists"))
  if (created) return true
  const existing = await findScalingGroup(clients, group.id)
  if (!existing) throw new Error(`the Auto Scaling group ${group.id} exists, but AWS does not list it yet`)
  if (tagsOf(existing.Tags)[tag.owner] !== tags[tag.owner])
    throw new Error(
      `an Auto Scaling group named ${group.id} already exists and was not created by this installation; delete it, or rename the application`,
    )
  return false
}

/** Enables the group metrics of another group, which scaling policies may read. Returns false if IAM refuses. */
export async function copyGroupMetrics(
  { autoScaling }: Clients,
  { EnabledMetrics = [] }: AutoScalingGroup,
  AutoScalingGroupName: string,
): Promise<boolean> {
  const Metrics = EnabledMetrics.flatMap(({ Metric }) => Metric ?? [])
  if (Metrics.length === 0) return true
  const request = { AutoScalingGroupName, Metrics, Granularity: "1Minute" }
  return (await autoScaling.enableMetricsCollection(request).catch(ignoringDenied)) !== undefined
}

export type Resize = {
  /** The desired capacity as this agent last wrote or read it. */
  readonly knownSize: number
  /** Undefined: the size and bounds stay as they are. */
  readonly size: number | undefined
  /** The IDs of instances to terminate; Auto Scaling drains them first. */
  readonly unwanted: readonly string[]
}

export async function resizeScalingGroup(
  clients: Clients,
  group: GroupRequest,
  { knownSize, size, unwanted }: Resize,
): Promise<void> {
  const { autoScaling } = clients
  const AutoScalingGroupName = group.id
  const current = await findScalingGroup(clients, group.id)
  if (!current) throw new Error(`AWS does not list the Auto Scaling group ${group.id}`)
  // A stale size that is too low would omit a decrement, and Auto Scaling would then choose another instance to stop.
  const desired = Math.max(knownSize, current.DesiredCapacity ?? 0)
  const bounds = boundsOf(group, size ?? desired, group.autoscale?.max ?? current.MaxSize ?? 0)
  let surplus = desired - (size ?? desired)
  if (surplus > 0 && unwanted.length > 0)
    await autoScaling.updateAutoScalingGroup({ AutoScalingGroupName, MinSize: bounds.MinSize })
  for (const InstanceId of unwanted) {
    const state = current.Instances?.find((one) => one.InstanceId === InstanceId)?.LifecycleState
    if (state?.startsWith("Terminat")) continue
    const terminated = await autoScaling
      .terminateInstanceInAutoScalingGroup({ InstanceId, ShouldDecrementDesiredCapacity: surplus > 0 })
      .catch(ignoringMissing)
    if (terminated) surplus -= 1
  }
  if (size !== undefined)
    await autoScaling.updateAutoScalingGroup({ AutoScalingGroupName, ...bounds, DesiredCapacity: size })
}

export async function recordRevision(
  { autoScaling }: Clients,
  { id, revision }: GroupRequest,
): Promise<void> {
  const resource = { ResourceId: id, ResourceType: "auto-scaling-group", PropagateAtLaunch: false }
  await autoScaling.createOrUpdateTags({
    Tags: [{ ...resource, Key: tag.revision, Value: String(revision) }],
  })
}

/** Deletes the group with its instances, policies and their own alarms. Returns whether it still existed. */
export async function deleteScalingGroup(clients: Clients, id: string, owner: string): Promise<boolean> {
  const current = await findScalingGroup(clients, id)
  if (!current || tagsOf(current.Tags)[tag.owner] !== owner) return false
  // The status is set only while a deletion is in progress.
  if (!current.Status)
    await clients.autoScaling
      .deleteAutoScalingGroup({ AutoScalingGroupName: id, ForceDelete: true })
      .catch(ignoringMissing)
  return true
}

export async function findScalingGroup(
  { autoScaling }: Clients,
  id: string,
): Promise<AutoScalingGroup | undefined> {
  return (await autoScaling.describeAutoScalingGroups({ AutoScalingGroupNames: [id] })).AutoScalingGroups?.[0]
}

const boundsOf = ({ min }: GroupRequest, size: number, max: number) => ({
  MinSize: Math.min(min, size),
  MaxSize: Math.max(max, size),
})
