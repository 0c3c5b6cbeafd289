import { untaggedRule } from "../../../providers/aws/listener-rules.ts"
import { tag } from "../../../providers/aws/names.ts"
import { hasStickySessions, stickySessions } from "../../../providers/aws/target-group-attributes.ts"
import { type Result, resultOf, unchecked, unreadable } from "./attempt.ts"
import type { ScaledGroup, Site, SiteReading } from "./read-site.ts"

type Check = (site: Site, reading: SiteReading) => readonly Result[]

/** The problems that would block a site's next release, each with its fix. */
export function judgeSite(site: Site, reading: SiteReading): readonly Result[] {
  const checks = [template, instanceType, launch, subnets, securityGroups, rule, traffic, scaling]
  const results = checks.flatMap((check) => check(site, reading))
  if (results.some(({ state }) => state === "problem")) return results
  const names = `the launch template${site.settings.rule ? ", subnets and listener rule" : " and subnets"}`
  return [{ state: "well", says: `no problem was found in ${names}` }, ...results]
}

const problem = (says: string, next: string): Result => ({ state: "problem", says, next })
const note = (says: string, next: string): Result => ({ state: "note", says, next })

const template: Check = ({ settings }, { template: read }) => {
  const name = `version ${settings.launchTemplateVersion} of the launch template ${settings.launchTemplate}`
  const fix = `create it in ${settings.region}, or correct aws.launchTemplate and aws.launchTemplateVersion`
  if (read.kind !== "done") return [unreadable(name, read, fix)]
  if (!read.value) return [problem(`${name} does not exist`, fix)]
  if (!(settings.instanceType ?? read.value.InstanceType))
    return [problem(`${name} has no instance type`, "set aws.instanceType")]
  if (read.value.IamInstanceProfile) return []
  return [
    note(
      `${name} has no instance profile, so instances fail to start once the application has any configuration`,
      "add an instance profile whose role may call ssm:GetParameter",
    ),
  ]
}

const instanceType: Check = ({ settings }, { template, subnets, offeredIn }) => {
  const name = `the instance type ${settings.instanceType ?? resultOf(template)?.InstanceType}`
  const fix = "choose another type with aws.instanceType, or other aws.subnets"
  if (!offeredIn) return []
  if (offeredIn.kind !== "done") return [unreadable(name, offeredIn, fix)]
  const zones = new Set(resultOf(subnets)?.map(({ AvailabilityZone = "" }) => AvailabilityZone))
  const lacking = [...zones].filter((zone) => !offeredIn.value.includes(zone))
  if (lacking.length === 0) return []
  const says = `${name} is not offered in ${lacking.join(", ")}`
  return [lacking.length === zones.size ? problem(says, fix) : note(says, fix)]
}

const launch: Check = ({ settings }, { template, launch: run }) => {
  const subject = "the permission to launch instances, the instance profile and the key pair"
  const next = "to check them, put a current AMI in the launch template; releases replace it"
  const data = resultOf(template)
  if (data && !data.ImageId)
    return [{ state: "unknown", says: `a dry run needs an AMI to check ${subject}`, next }]
  if (!run || run.kind === "done" || run.code === "DryRunOperation") return []
  if (run.kind === "failed") return [unchecked(subject, run)]
  const says = `the dry run of a launch failed: ${run.message}`
  if (run.kind === "denied")
    return [
      problem(
        says,
        "allow ec2:RunInstances, ec2:CreateTags and iam:PassRole as deploy/aws/policy.json does, with the role of the instance profile as INSTANCE_ROLE",
      ),
    ]
  // Other errors may concern only the template's own AMI, which need not suit aws.instanceType.
  const isCertain =
    /^Invalid(KeyPair|Group)\./.test(run.code) ||
    (run.code === "InvalidParameterValue" && !settings.instanceType)
  return [isCertain ? problem(says, "correct the launch template") : { state: "unknown", says, next }]
}

const subnets: Check = ({ settings }, { subnets: read, traffic }) => {
  if (read.kind !== "done") return [unreadable("aws.subnets", read, `list subnets of ${settings.region}`)]
  if (traffic && traffic.loadBalancer.kind !== "done")
    return [unchecked("the load balancer's zones and security groups", traffic.loadBalancer)]
  const balancer = resultOf(traffic?.loadBalancer)
  const vpc = balancer?.VpcId ?? read.value[0]?.VpcId
  const zones = balancer?.AvailabilityZones?.map(({ ZoneName }) => ZoneName)
  return read.value.flatMap(({ SubnetId, VpcId, AvailabilityZone }) => {
    if (VpcId !== vpc)
      return problem(`${SubnetId} is in ${VpcId}`, `list only subnets of ${vpc} in aws.subnets`)
    if (!zones || zones.includes(AvailabilityZone)) return []
    return problem(
      `${SubnetId} is in ${AvailabilityZone}, which the load balancer does not serve, so its instances never become healthy`,
      "remove it from aws.subnets, or add that zone to the load balancer",
    )
  })
}

const securityGroups: Check = ({ settings: { port } }, { securityGroups: read, subnets, traffic }) => {
  const vpc = resultOf(subnets)?.[0]?.VpcId
  const fix = `name security groups of ${vpc} in the launch template`
  if (!read) return []
  if (read.kind !== "done") return [unreadable("the security groups", read, fix)]
  const foreign = read.value.find(({ VpcId }) => VpcId !== vpc)
  if (foreign) return [problem(`the security group ${foreign.GroupId} is in ${foreign.VpcId}`, fix)]
  const sources = resultOf(traffic?.loadBalancer)?.SecurityGroups
  if (!sources) return []
  const rules = read.value
    .flatMap(({ IpPermissions = [] }) => IpPermissions)
    .filter(
      ({ IpProtocol, FromPort = 0, ToPort = 0 }) =>
        IpProtocol === "-1" || (IpProtocol === "tcp" && FromPort <= port && port <= ToPort),
    )
  const ranges = rules.flatMap(({ IpRanges = [], PrefixListIds = [] }) => [
    ...IpRanges.map(({ CidrIp }) => CidrIp),
    ...PrefixListIds.map(({ PrefixListId }) => PrefixListId),
  ])
  const admitted = rules.flatMap(({ UserIdGroupPairs = [] }) => UserIdGroupPairs)
  if (ranges.includes("0.0.0.0/0") || admitted.some(({ GroupId = "" }) => sources.includes(GroupId)))
    return []
  if (ranges.length > 0)
    return [
      note(
        `the security groups admit port ${port} from ${ranges.join(", ")}`,
        "make sure that this includes the load balancer's subnets",
      ),
    ]
  return [
    problem(
      `no security group of the launch template admits the load balancer on port ${port}`,
      `aws ec2 authorize-security-group-ingress --group-id ${read.value[0]?.GroupId} --protocol tcp --port ${port} --source-group ${sources[0]}`,
    ),
  ]
}

const rule: Check = (_, { rule: read }) => {
  const fix = "create a listener rule with a condition, and set aws.rule to its ARN"
  if (!read) return []
  if (read.kind !== "done") return [unreadable("aws.rule", read, fix)]
  if (!read.value) return [problem("aws.rule does not exist", fix)]
  if (read.value.IsDefault) return [problem("aws.rule is a listener's default rule", fix)]
  return (read.value.Actions ?? []).flatMap(({ AuthenticateCognitoConfig: cognito }) =>
    cognito
      ? note(
          "aws.rule authenticates with Cognito, so each change of it needs a permission that is not verified",
          `allow cognito-idp:DescribeUserPoolClient on ${cognito.UserPoolArn}`,
        )
      : [],
  )
}

const traffic: Check = ({ app, name, settings: { rule = "" } }, reading) => {
  if (!reading.traffic || resultOf(reading.rule)?.IsDefault) return []
  const { ruleTags, targetGroups } = reading.traffic
  const [route, tagged] = [`${app}/${name}`, resultOf(ruleTags)?.[tag.route]]
  const untagged =
    tagged === route ? [] : [problem(untaggedRule.problem(tagged), untaggedRule.fix(rule, route))]
  return [
    ...(ruleTags.kind === "done" ? untagged : [unchecked("the tag of aws.rule", ruleTags)]),
    ...(targetGroups.kind === "done"
      ? targetGroups.value
          .filter(hasStickySessions)
          .map(({ arn }) => problem(stickySessions.problem, stickySessions.fix(arn)))
      : [unchecked("sticky sessions", targetGroups)]),
  ]
}

const scaling: Check = (_, { groups }) =>
  groups.kind === "done" ? groups.value.flatMap(policyResults) : [unchecked("scaling policies", groups)]

function policyResults({ group, isOwn, policies }: ScaledGroup): readonly Result[] {
  const name = group.AutoScalingGroupName
  if (policies.length === 0) return []
  const inherited = isOwn
    ? []
    : [
        note(
          `the first release does not inherit the scaling policies of ${name}, which Immunity did not create`,
          "set autoscale, or add the policies to the first release's group",
        ),
      ]
  const predictive = policies
    .filter(({ PolicyType }) => PolicyType === "PredictiveScaling")
    .map(({ PolicyName }) =>
      note(
        `the predictive policy ${PolicyName} of ${name} has no forecast for 24 hours after each release`,
        "add a target tracking policy, or use custom metrics that cover all groups of the region",
      ),
    )
  return [...inherited, ...predictive]
}
