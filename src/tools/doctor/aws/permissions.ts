import type { Clients } from "../../../providers/aws/clients.ts"
import { parameterName, tag, tagList } from "../../../providers/aws/names.ts"
import { attempt, type Result, unchecked } from "./attempt.ts"
import type { Site } from "./read-site.ts"

/** Calls that change nothing, by the permission that they need. */
type Probes = Readonly<Record<string, () => Promise<unknown>>>

/** The name of resources that do not exist; "not found" shows that IAM allowed the call. */
const absent = "immunity-doctor"

export const unverifiable: Result = {
  state: "note",
  says: "only EC2 has dry runs, so these permissions are not verified: changes in Auto Scaling, Elastic Load Balancing, Parameter Store and CloudWatch; ec2:DeleteLaunchTemplate; cloudwatch:ListTagsForResource; iam:CreateServiceLinkedRole; the instance role's ssm:GetParameter",
}

/** Tries the permissions that releases need in one AWS Region, as far as reads and dry runs can. */
export async function permissionResults(
  clients: Clients,
  sites: readonly Site[],
  owner: string | undefined,
): Promise<readonly Result[]> {
  const rule = sites.find(({ settings }) => settings.rule)?.settings.rule
  const probes = {
    ...groupProbes(clients),
    ...(rule === undefined ? {} : trafficProbes(clients, rule)),
    ...(owner === undefined ? {} : ownerProbes(clients, owner, sites[0])),
  }
  const outcomes = await Promise.all(Object.entries(probes).map(([action, call]) => attempt(action, call())))
  const denied = outcomes.flatMap((outcome) => (outcome.kind === "denied" ? outcome.action : []))
  const failed = outcomes.flatMap((one) => (one.kind === "failed" ? unchecked(one.action, one) : []))
  const summary: Result =
    denied.length > 0
      ? {
          state: "problem",
          says: `the credentials lack ${denied.join(", ")}`,
          next: `attach the current deploy/aws/policy.json, with ${owner ?? "the value of --aws-owner"} as OWNER`,
        }
      : {
          state: "well",
          says: `the credentials have the ${outcomes.length - failed.length} permissions that were tried`,
        }
  return [summary, ...failed, ...(owner === undefined ? [withoutOwner] : [])]
}

const withoutOwner: Result = {
  state: "unknown",
  says: "the permissions that depend on the owner tag could not be checked",
  next: "pass the OWNER of the IAM policy as --aws-owner, here and to immunity serve",
}

const groupProbes = ({ ec2, autoScaling, cloudWatch }: Clients): Probes => ({
  "autoscaling:DescribeAutoScalingGroups": () => autoScaling.describeAutoScalingGroups({ MaxRecords: 1 }),
  "autoscaling:DescribePolicies": () => autoScaling.describePolicies({ MaxRecords: 1 }),
  "autoscaling:DescribeScalingActivities": () => autoScaling.describeScalingActivities({ MaxRecords: 1 }),
  "cloudwatch:DescribeAlarms": () => cloudWatch.describeAlarms({ AlarmNamePrefix: absent }),
  "ec2:DescribeInstances": () => ec2.describeInstances({ MaxResults: 5 }),
  "ec2:DescribeLaunchTemplates": () => ec2.describeLaunchTemplates({ MaxResults: 5 }),
  "ec2:DescribeLaunchTemplateVersions": () =>
    ec2.describeLaunchTemplateVersions({ LaunchTemplateName: absent }),
})

function trafficProbes({ ec2, elb, cloudWatch }: Clients, rule: string): Probes {
  const TargetGroupArn = rule.replace(/listener-rule\/.*/, `targetgroup/${absent}/${"0".repeat(16)}`)
  const Metric = { Namespace: "AWS/ApplicationELB", MetricName: "RequestCount", Dimensions: [] }
  const query = {
    MetricDataQueries: [{ Id: "requests", MetricStat: { Metric, Period: 60, Stat: "Sum" } }],
    StartTime: new Date(Date.now() - 60_000),
    EndTime: new Date(),
  }
  return {
    "cloudwatch:GetMetricData": () => cloudWatch.getMetricData(query),
    "ec2:DescribeInternetGateways": () => ec2.describeInternetGateways({ MaxResults: 5 }),
    "ec2:DescribeSubnets": () => ec2.describeSubnets({ MaxResults: 5 }),
    "ec2:DescribeVpcs": () => ec2.describeVpcs({ MaxResults: 5 }),
    "elasticloadbalancing:DescribeRules": () => elb.describeRules({ RuleArns: [rule] }),
    "elasticloadbalancing:DescribeTags": () => elb.describeTags({ ResourceArns: [rule] }),
    "elasticloadbalancing:DescribeTargetGroups": () => elb.describeTargetGroups({ Names: [absent] }),
    "elasticloadbalancing:DescribeTargetHealth": () => elb.describeTargetHealth({ TargetGroupArn }),
  }
}

function ownerProbes({ ec2, ssm }: Clients, owner: string, site: Site | undefined): Probes {
  const tags = {
    [tag.owner]: owner,
    [tag.group]: absent,
    [tag.app]: site?.app ?? absent,
    [tag.region]: site?.name ?? absent,
  }
  return {
    "ec2:CreateLaunchTemplate": () =>
      ec2.createLaunchTemplate({
        DryRun: true,
        LaunchTemplateName: absent,
        LaunchTemplateData: { InstanceType: "t3.micro" },
        TagSpecifications: [{ ResourceType: "launch-template", Tags: tagList(tags) }],
      }),
    "ssm:ListTagsForResource": () =>
      ssm.listTagsForResource({ ResourceType: "Parameter", ResourceId: parameterName(tags, 0) }),
  }
}
