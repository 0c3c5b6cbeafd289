import type { AutoScalingGroup, ScalingPolicy } from "@aws-sdk/client-auto-scaling"
import type { _InstanceType, ResponseLaunchTemplateData, SecurityGroup, Subnet } from "@aws-sdk/client-ec2"
import type { LoadBalancer, Rule } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { AwsSettings } from "../../../ports/aws-settings.ts"
import { allPages, type Clients } from "../../../providers/aws/clients.ts"
import { launchTemplateOf, readLaunchTemplate } from "../../../providers/aws/launch-template.ts"
import { loadBalancerDimension, type Tags, tag, tagList, tagsOf } from "../../../providers/aws/names.ts"
import { weightsIn } from "../../../providers/aws/rule-actions.ts"
import { inheritablePolicies } from "../../../providers/aws/scaling-policies.ts"
import { readAttributes, type TargetGroupAttributes } from "../../../providers/aws/target-group-attributes.ts"
import { type Attempt, attempt, resultOf } from "./attempt.ts"

/** One region of one application. */
export type Site = { readonly app: string; readonly name: string; readonly settings: AwsSettings }

/** The resources that a site names. A part is undefined if it does not apply, or depends on a read that failed. */
export type SiteReading = {
  readonly template: Attempt<ResponseLaunchTemplateData | undefined>
  readonly subnets: Attempt<readonly Subnet[]>
  /** The Availability Zones that offer the instance type. */
  readonly offeredIn: Attempt<readonly string[]> | undefined
  readonly securityGroups: Attempt<readonly SecurityGroup[]> | undefined
  /** A dry run, which needs an AMI in the template. */
  readonly launch: Attempt<unknown> | undefined
  readonly rule: Attempt<Rule | undefined> | undefined
  readonly traffic: TrafficReading | undefined
  readonly groups: Attempt<readonly ScaledGroup[]>
}

export type TrafficReading = {
  readonly ruleTags: Attempt<Tags>
  readonly loadBalancer: Attempt<LoadBalancer | undefined>
  readonly targetGroups: Attempt<readonly TargetGroupAttributes[]>
}

/** A group of the site, or one of the user that has the rule's traffic, with the policies that operators added. */
export type ScaledGroup = {
  readonly group: AutoScalingGroup
  readonly isOwn: boolean
  readonly policies: readonly ScalingPolicy[]
}

export async function readSite(
  clients: Clients,
  site: Site,
  owner: string | undefined,
): Promise<SiteReading> {
  const { ec2, elb } = clients
  const { settings } = site
  const [template, subnets, rule] = await Promise.all([
    attempt("ec2:DescribeLaunchTemplateVersions", readLaunchTemplate(clients, settings)),
    attempt(
      "ec2:DescribeSubnets",
      ec2.describeSubnets({ SubnetIds: settings.subnets }).then(({ Subnets = [] }) => Subnets),
    ),
    settings.rule === undefined
      ? undefined
      : attempt(
          "elasticloadbalancing:DescribeRules",
          elb.describeRules({ RuleArns: [settings.rule] }).then(({ Rules }) => Rules?.[0]),
        ),
  ])
  const [data, subnet, found] = [resultOf(template), resultOf(subnets)?.[0], resultOf(rule)]
  const type = settings.instanceType ?? data?.InstanceType
  const [offeredIn, securityGroups, launch, traffic, groups] = await Promise.all([
    type === undefined ? undefined : attempt("ec2:DescribeInstanceTypeOfferings", readZones(clients, type)),
    data && subnet && attempt("ec2:DescribeSecurityGroups", readSecurityGroups(clients, data, subnet)),
    data?.ImageId && subnet ? attempt("ec2:RunInstances", dryRun(clients, settings, data, owner)) : undefined,
    found && readTraffic(clients, found),
    attempt("autoscaling:DescribePolicies", readScaledGroups(clients, site, found, owner)),
  ])
  return { template, subnets, offeredIn, securityGroups, launch, rule, traffic, groups }
}

function readZones({ ec2 }: Clients, type: string): Promise<readonly string[]> {
  const Filters = [{ Name: "instance-type", Values: [type] }]
  return allPages(
    (NextToken) =>
      ec2.describeInstanceTypeOfferings({ LocationType: "availability-zone", Filters, NextToken }),
    (page) => page.InstanceTypeOfferings?.map(({ Location = "" }) => Location),
  )
}

/** An instance without security groups gets the default group of its VPC. */
async function readSecurityGroups(
  { ec2 }: Clients,
  template: ResponseLaunchTemplateData,
  { VpcId = "" }: Subnet,
): Promise<readonly SecurityGroup[]> {
  const primary = template.NetworkInterfaces?.find(({ DeviceIndex = 0 }) => DeviceIndex === 0)
  const GroupIds = [...(template.SecurityGroupIds ?? []), ...(primary?.Groups ?? [])]
  const Filters = [
    { Name: "vpc-id", Values: [VpcId] },
    { Name: "group-name", Values: template.SecurityGroups?.length ? template.SecurityGroups : ["default"] },
  ]
  return (
    (await ec2.describeSecurityGroups(GroupIds.length > 0 ? { GroupIds } : { Filters })).SecurityGroups ?? []
  )
}

/** Auto Scaling makes the same checks of its caller when it creates a group. */
function dryRun(
  { ec2 }: Clients,
  settings: AwsSettings,
  { NetworkInterfaces = [] }: ResponseLaunchTemplateData,
  owner: string | undefined,
): Promise<unknown> {
  const [SubnetId] = settings.subnets
  const Tags = tagList({ ...settings.tags, [tag.owner]: owner ?? "" })
  const interfaces = NetworkInterfaces.map(({ DeviceIndex, Groups }) => ({ DeviceIndex, Groups, SubnetId }))
  return ec2.runInstances({
    DryRun: true,
    MinCount: 1,
    MaxCount: 1,
    LaunchTemplate: { ...launchTemplateOf(settings), Version: settings.launchTemplateVersion },
    InstanceType: settings.instanceType as _InstanceType | undefined,
    TagSpecifications: [{ ResourceType: "instance", Tags }],
    ...(interfaces.length > 0 ? { NetworkInterfaces: interfaces } : { SubnetId }),
  })
}

async function readTraffic(clients: Clients, { RuleArn = "", Actions = [] }: Rule): Promise<TrafficReading> {
  const { elb } = clients
  const arn = RuleArn.replace(/listener-rule\/.*/, `loadbalancer/${loadBalancerDimension(RuleArn)}`)
  const [ruleTags, loadBalancer, targetGroups] = await Promise.all([
    attempt(
      "elasticloadbalancing:DescribeTags",
      elb
        .describeTags({ ResourceArns: [RuleArn] })
        .then(({ TagDescriptions }) => tagsOf(TagDescriptions?.[0]?.Tags)),
    ),
    attempt(
      "elasticloadbalancing:DescribeLoadBalancers",
      elb.describeLoadBalancers({ LoadBalancerArns: [arn] }).then(({ LoadBalancers }) => LoadBalancers?.[0]),
    ),
    attempt("elasticloadbalancing:DescribeTargetGroupAttributes", readAttributes(clients, Actions)),
  ])
  return { ruleTags, loadBalancer, targetGroups }
}

async function readScaledGroups(
  clients: Clients,
  { app, name }: Site,
  rule: Rule | undefined,
  owner: string | undefined,
): Promise<readonly ScaledGroup[]> {
  const groups = await allPages(
    (NextToken) => clients.autoScaling.describeAutoScalingGroups({ MaxRecords: 100, NextToken }),
    (page) => page.AutoScalingGroups,
  )
  const weights = weightsIn(rule?.Actions ?? [])
  const relevant = groups.flatMap((group) => {
    const tags = tagsOf(group.Tags)
    const isOwn =
      tags[tag.app] === app && tags[tag.region] === name && (owner ?? tags[tag.owner]) === tags[tag.owner]
    const hasTraffic = group.TargetGroupARNs?.some((arn) => weights.get(arn))
    return hasTraffic || (isOwn && tags[tag.rule] === undefined) ? [{ group, isOwn }] : []
  })
  return Promise.all(
    relevant.map(async (one) => ({
      ...one,
      policies: await inheritablePolicies(clients, one.group.AutoScalingGroupName ?? ""),
    })),
  )
}
