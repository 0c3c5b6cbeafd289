import type { Clients } from "../../../src/providers/aws/clients.ts"
import { type Call, errorReply, type Reply } from "./call.ts"

/** AWS's refusal of a call that conflicts with other resources, where moto accepts it. */
export async function conflictOf(call: Call, clients: Clients): Promise<Reply | undefined> {
  if (call.action.endsWith(":ModifyRule") && (await lacksGroupStickiness(call, clients)))
    return errorReply(call, "InvalidLoadBalancerAction", "a sticky target group needs group stickiness")
  if (call.action.endsWith(":CreateAutoScalingGroup") && (await replacesRootSnapshot(call, clients)))
    return errorReply(call, "ValidationError", "the root device cannot have another snapshot")
  return undefined
}

async function lacksGroupStickiness({ form }: Call, { elb }: Clients): Promise<boolean> {
  const arns = [...form].flatMap(([key, arn]) => (/TargetGroups\..*\.TargetGroupArn$/.test(key) ? arn : []))
  const isEnabled = [...form].some(
    ([key, value]) => key.endsWith("StickinessConfig.Enabled") && value === "true",
  )
  if (arns.length < 2 || isEnabled) return false
  for (const TargetGroupArn of arns) {
    const response = await elb.describeTargetGroupAttributes({ TargetGroupArn }).catch(() => undefined)
    if (response?.Attributes?.some(({ Key, Value }) => Key === "stickiness.enabled" && Value === "true"))
      return true
  }
  return false
}

async function replacesRootSnapshot({ form }: Call, { ec2 }: Clients): Promise<boolean> {
  const LaunchTemplateName = form.get("LaunchTemplate.LaunchTemplateName") ?? ""
  const { LaunchTemplateVersions } = await ec2.describeLaunchTemplateVersions({ LaunchTemplateName })
  const { ImageId = "", BlockDeviceMappings = [] } = LaunchTemplateVersions?.[0]?.LaunchTemplateData ?? {}
  if (BlockDeviceMappings.length === 0) return false
  const root = (await ec2.describeImages({ ImageIds: [ImageId] })).Images?.[0]?.RootDeviceName
  return BlockDeviceMappings.some(
    ({ DeviceName, Ebs }) => DeviceName === root && Ebs?.SnapshotId !== undefined,
  )
}
