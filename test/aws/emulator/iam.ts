import { readFileSync } from "node:fs"
import type { Clients } from "../../../src/providers/aws/clients.ts"
import { type Tags, tagsOf } from "../../../src/providers/aws/names.ts"
import type { Call } from "./call.ts"

export type Statement = {
  readonly Sid: string
  readonly Action: readonly string[]
  readonly Resource: string
  readonly Condition?: Readonly<Record<string, Readonly<Record<string, string | readonly string[]>>>>
}

/** One decision of IAM. `resource` is absent where the emulator does not know its ARN. */
type Request = {
  readonly action: string
  readonly resource?: string | undefined
  readonly keys?: Tags
}

/** The shipped policy with its placeholders filled in, and without some actions. A star matches every value. */
export function shippedPolicy(
  options: { readonly owner?: string; readonly without?: readonly string[] } = {},
): readonly Statement[] {
  const { owner = "*", without = [] } = options
  const text = readFileSync("deploy/aws/policy.json", "utf8")
    .replaceAll("OWNER", owner)
    .replaceAll("INSTANCE_ROLE", "shop")
    .replaceAll("USER_POOL", "eu-west-1_shop")
  return (JSON.parse(text).Statement as readonly Statement[]).map((statement) => ({
    ...statement,
    Action: statement.Action.filter((action) => !without.includes(action)),
  }))
}

/** The call's own action, and the others that AWS checks for it. */
export async function requestsOf(call: Call, clients: Clients): Promise<readonly Request[]> {
  const { action, form, region } = call
  const json = call.isJson ? JSON.parse(call.body) : {}
  const arn = (service: string, path: string): string => `arn:aws:${service}:${region}:123456789012:${path}`
  const resource = action.startsWith("ssm:")
    ? arn("ssm", `parameter${json.Name ?? json.ResourceId}`)
    : /:(PutMetricAlarm|DeleteAlarms)$/.test(action)
      ? arn("cloudwatch", `alarm:${json.AlarmName ?? json.AlarmNames[0]}`)
      : undefined
  const keys = {
    ...prefixed("aws:RequestTag/", requestTags(form)),
    ...prefixed("aws:ResourceTag/", call.isMutating ? await resourceTags(form, clients) : {}),
  }
  const own = { action, resource, keys }
  const tagging = (name: string): Request => ({
    action: name,
    resource,
    keys: { [`${name.split(":")[0]}:CreateAction`]: action.split(":")[1] ?? "" },
  })
  const launching = async (): Promise<readonly Request[]> => {
    const { LaunchTemplateVersions = [] } = await clients.ec2.describeLaunchTemplateVersions({
      LaunchTemplateName: form.get("LaunchTemplate.LaunchTemplateName") ?? undefined,
      LaunchTemplateId: form.get("LaunchTemplate.LaunchTemplateId") ?? undefined,
      Versions: [form.get("LaunchTemplate.Version") ?? "$Default"],
    })
    const role = LaunchTemplateVersions[0]?.LaunchTemplateData?.IamInstanceProfile?.Name
    const passing = {
      action: "iam:PassRole",
      resource: `arn:aws:iam::123456789012:role/${role}`,
      keys: { "iam:PassedToService": "ec2.amazonaws.com" },
    }
    return [
      { action: "ec2:RunInstances", keys: { "ec2:LaunchTemplate": arn("ec2", "launch-template/lt-1") } },
      { action: "ec2:CreateTags", keys: { "ec2:CreateAction": "RunInstances" } },
      ...(role === undefined ? [] : [passing]),
    ]
  }
  switch (action) {
    case "autoscaling:CreateAutoScalingGroup": {
      const service = { "iam:AWSServiceName": "autoscaling.amazonaws.com" }
      return [own, ...(await launching()), { action: "iam:CreateServiceLinkedRole", keys: service }]
    }
    case "ec2:RunInstances":
      return launching()
    case "ec2:CreateLaunchTemplate":
      return [own, tagging("ec2:CreateTags")]
    case "elasticloadbalancing:CreateTargetGroup":
      return [
        own,
        tagging("elasticloadbalancing:AddTags"),
        { action: "ec2:DescribeVpcs" },
        { action: "ec2:DescribeInternetGateways" },
      ]
    case "elasticloadbalancing:ModifyRule": {
      const pools = [...form].filter(([key]) => key.endsWith(".UserPoolArn"))
      return [
        own,
        ...pools.map(([, pool]) => ({ action: "cognito-idp:DescribeUserPoolClient", resource: pool })),
      ]
    }
    case "ssm:PutParameter":
      return [own, tagging("ssm:AddTagsToResource")]
    case "cloudwatch:PutMetricAlarm":
      return [own, tagging("cloudwatch:TagResource")]
    default:
      return [own]
  }
}

export const allows = (policy: readonly Statement[], { action, resource, keys = {} }: Request): boolean =>
  policy.some(
    ({ Action, Resource, Condition = {} }) =>
      Action.includes(action) &&
      (resource === undefined || matches(Resource, resource)) &&
      Object.entries(Condition).every(([operator, tests]) =>
        Object.entries(tests).every(([key, wanted]) => {
          const value = keys[key]
          if (key.startsWith("aws:ResourceTag/") && `aws:ResourceTag/${unknownTags}` in keys) return true
          if (operator === "Null") return String(value === undefined) === wanted
          return value !== undefined && [wanted].flat().some((pattern) => matches(pattern, value))
        }),
      ),
  )

const matches = (pattern: string, value: string): boolean =>
  new RegExp(`^${pattern.replaceAll(".", "\\.").replaceAll("*", ".*")}$`).test(value)

const prefixed = (prefix: string, tags: Tags): Tags =>
  Object.fromEntries(Object.entries(tags).map(([key, value]) => [prefix + key, value]))

/** The tags of the resource that the call creates, not those inside a launch template. */
const requestTags = (form: URLSearchParams): Tags =>
  Object.fromEntries(
    [...form]
      .filter(([key]) => /^Tag.*\.Key$/.test(key))
      .map(([key, name]) => [name, form.get(key.replace(/Key$/, "Value")) ?? ""]),
  )

/** Marks a resource that is gone, or whose tags the emulator does not read. Conditions on them then pass. */
const unknownTags = "unknown"

async function resourceTags(form: URLSearchParams, { elb, autoScaling }: Clients): Promise<Tags> {
  const arn = form.get("RuleArn") ?? form.get("TargetGroupArn")
  const group = form.get("AutoScalingGroupName")
  const found = arn
    ? (await elb.describeTags({ ResourceArns: [arn] }).catch(() => undefined))?.TagDescriptions
    : group
      ? (await autoScaling.describeAutoScalingGroups({ AutoScalingGroupNames: [group] })).AutoScalingGroups
      : undefined
  return found?.[0] ? tagsOf(found[0].Tags) : { [unknownTags]: "" }
}
