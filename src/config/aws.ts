import { type Static, Type } from "typebox"
import type { MetricPolicy, RegionPolicy } from "../core/model/policy.ts"
import type { Duration } from "../core/model/time.ts"
import { type AwsSettings, awsRegionPattern } from "../ports/aws-settings.ts"
import { durationOf } from "./units.ts"
import { duration, maybe, named, strict } from "./values.ts"

export const AwsSchema = Type.Object(
  {
    region: maybe(
      Type.String({ pattern: `^${awsRegionPattern}$`, description: "an AWS Region such as eu-west-1" }),
    ),
    launchTemplate: Type.String({
      pattern: "^[A-Za-z0-9().\\/_-]{3,128}$",
      description: "the name or ID of a launch template",
    }),
    launchTemplateVersion: maybe(Type.Integer({ minimum: 1 })),
    instanceType: maybe(
      Type.String({
        pattern: "^[a-z0-9-]+\\.[a-z0-9-]+$",
        description: "an instance type such as m7g.large",
      }),
    ),
    subnets: Type.Array(
      Type.String({ pattern: "^subnet-[0-9a-f]{8,17}$", description: "a subnet ID such as subnet-0a1b2c3d" }),
      { minItems: 1, maxItems: 50, uniqueItems: true },
    ),
    rule: maybe(
      Type.String({
        pattern: `^arn:aws[a-z-]*:elasticloadbalancing:${awsRegionPattern}:[0-9]{12}:listener-rule/app/[A-Za-z0-9-]{1,32}(/[0-9a-z]+){3}$`,
        description:
          "the ARN of a listener rule of an Application Load Balancer, such as arn:aws:elasticloadbalancing:…:listener-rule/app/…",
      }),
    ),
    port: maybe(Type.Integer({ minimum: 1, maximum: 65_535 })),
    healthCodes: maybe(
      Type.String({
        pattern: "^[2-4][0-9]{2}(-[2-4][0-9]{2}|(,[2-4][0-9]{2})*)$",
        description: 'HTTP statuses from 200 to 499 as a string, such as 200-299, "200" or "200,204"',
      }),
    ),
    stickiness: maybe(duration),
    metricsDelay: maybe(duration),
    tags: maybe(
      named(
        "^(?![Aa][Ww][Ss]:|immunity:)[A-Za-z0-9 _.:/=+@-]{1,128}$",
        "letters, digits, spaces and _.:/=+@-, not starting with aws: or immunity:",
        Type.String({ description: "a string; put a number in quotes" }),
        { maxProperties: 30 },
      ),
    ),
  },
  strict,
)

export type AwsFile = Static<typeof AwsSchema>

/** CloudWatch publishes a load balancer's metrics within about three minutes. */
const metricsDelayOf = ({ metricsDelay = "3m" }: AwsFile): Duration => durationOf(metricsDelay)

export const awsRegionOf = ({ region, rule }: AwsFile): string | undefined => region ?? rule?.split(":")[3]

/** An instance has until the region's deadline to pass its first health check. */
export function awsPlatform(aws: AwsFile | undefined, deadline: Duration): Pick<RegionPolicy, "platform"> {
  if (!aws) return {}
  const settings: AwsSettings = {
    region: awsRegionOf(aws) ?? "",
    launchTemplate: aws.launchTemplate,
    launchTemplateVersion: String(aws.launchTemplateVersion ?? "$Default"),
    ...(aws.instanceType === undefined ? {} : { instanceType: aws.instanceType }),
    subnets: aws.subnets,
    ...(aws.rule === undefined ? {} : { rule: aws.rule }),
    port: aws.port ?? 8080,
    ...(aws.healthCodes === undefined ? {} : { healthCodes: aws.healthCodes }),
    ...(aws.stickiness === undefined ? {} : { stickiness: durationOf(aws.stickiness) }),
    metricsDelay: metricsDelayOf(aws),
    startTimeout: deadline,
    tags: aws.tags ?? {},
  }
  return { platform: { aws: settings } }
}

type Regions = { readonly regions: readonly { readonly aws?: AwsFile | undefined }[] }

export const usesAws = ({ regions }: Regions): boolean => regions.some(({ aws }) => aws !== undefined)

/** Marks the metrics that come from the load balancer as delayed. */
export function withLoadBalancerDelay(
  metrics: readonly MetricPolicy[],
  file: Regions,
): readonly MetricPolicy[] {
  const delays = file.regions.flatMap(({ aws }) => (aws?.rule === undefined ? [] : [metricsDelayOf(aws)]))
  if (delays.length === 0) return metrics
  const source = { type: "router", every: 60_000, delay: Math.max(...delays) } as const
  return metrics.map((metric) => (metric.source.type === "router" ? { ...metric, source } : metric))
}
