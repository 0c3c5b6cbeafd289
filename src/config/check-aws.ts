import type { Policy } from "../core/model/policy.ts"
import { type AwsFile, awsRegionOf, usesAws } from "./aws.ts"
import type { Yaml } from "./document.ts"
import type { File, RegionFile } from "./schema.ts"
import { durationOf } from "./units.ts"

/** A key, whether its value is a problem, and the message. */
type Check = readonly [key: string, applies: unknown, message: string]

/** A rule forwards to at most five target groups: the live one, a canary, one that is leaving, and the standbys. */
const maxStandbyGroups = 2

/** The judge needs three intervals for a verdict, and CloudWatch provides one per minute. */
const shortestWindow = 180_000

/** Names the settings that do not work on AWS. `file` has the server's pins applied. */
export function checkAws(yaml: Yaml, file: File, policy: Policy): void {
  const report = (
    at: readonly (string | number)[],
    checks: readonly Check[],
    severity: "error" | "warning",
  ) => {
    for (const [key, applies, message] of checks)
      if (applies) yaml.problem("C209", [...at, ...key.split(".")], message, severity, true)
  }
  if (!usesAws(file))
    return report(
      [],
      [["router", file.router === "alb", "router: alb needs aws settings in every region"]],
      "error",
    )
  report([], applicationErrors(file), "error")
  report([], applicationWarnings(file), "warning")
  for (const [i, region] of file.regions.entries()) {
    const window = policy.regions[i]?.compare?.for ?? shortestWindow
    const tooShort = `CloudWatch reports once per minute, so compare.for in ${region.name} is too short for a verdict; use 3m or more`
    report(["regions", i], regionErrors(region, file), "error")
    report(["regions", i], [["compare", window < shortestWindow, tooShort]], "warning")
    if (region.aws) report(["regions", i, "aws"], settingsErrors(region.aws, file, i), "error")
  }
}

const unsupported = (key: string, value: unknown, fix: string): Check => [
  key,
  value !== undefined,
  `${key} is not supported on AWS; ${fix}`,
]

function applicationErrors(file: File): readonly Check[] {
  const { run = {} } = file
  const health = typeof run.health === "object" ? run.health : {}
  const sizing = "choose an instance type with aws.instanceType"
  return [
    [
      "router",
      (file.router ?? "alb") !== "alb",
      `router: ${file.router} cannot serve AWS regions; remove router`,
    ],
    unsupported("static", file.static, "use start, with a web server in the image"),
    unsupported("release", file.release, "run the command in CI, or as a before-traffic hook"),
    unsupported("drill", file.drill, "remove it"),
    unsupported("previews", file.previews, "remove it"),
    unsupported("responses", file.responses, "it sends requests to the instances themselves, so remove it"),
    unsupported("run.data", run.data, "instances are disposable, so keep the data in a database, S3 or EFS"),
    unsupported("run.pod", run.pod, "use the launch template"),
    unsupported("run.memory", run.memory, sizing),
    unsupported("run.cpus", run.cpus, sizing),
    unsupported(
      "run.health.host",
      health.host,
      "the load balancer sends the instance's IP address as the host",
    ),
    [
      "run.health.path",
      (health.path?.length ?? 0) > 1_024,
      "run.health.path is too long for AWS; use 1024 characters or fewer",
    ],
    [
      "run.drain",
      durationOf(run.drain ?? 0) > 3_600_000,
      `run.drain is ${run.drain}; a target group allows 1h or less`,
    ],
    [
      "run.keep",
      (run.keep ?? 0) > maxStandbyGroups,
      `run.keep is ${run.keep}, but a listener rule has only five target groups; use ${maxStandbyGroups} or less`,
    ],
    ...Object.entries(file.processes ?? {}).flatMap(([name, process]) =>
      typeof process === "string"
        ? []
        : [
            unsupported(`processes.${name}.memory`, process.memory, sizing),
            unsupported(
              `processes.${name}.schedule`,
              process.schedule,
              "use a process type that keeps its own schedule",
            ),
          ],
    ),
    [
      "metrics",
      typeof file.metrics === "object" &&
        Object.values(file.metrics.list ?? {}).some(({ source }) => source === "log"),
      "source: log is not supported on AWS, because Immunity does not read instance logs; use a CloudWatch metric filter",
    ],
  ]
}

function applicationWarnings(file: File): readonly Check[] {
  const ignored = (key: string, applies: unknown, fix: string): Check => [
    key,
    applies,
    `${key} has no effect on AWS; ${fix}`,
  ]
  const signals = typeof file.signals === "object" ? Object.values(file.signals) : []
  return [
    ignored("timeouts", file.timeouts, "set the idle timeout on the load balancer"),
    ignored("skewProtection", (file.skewProtection ?? "none") !== "none", "use aws.stickiness"),
    ignored("drift", file.drift, "Immunity does not inspect the instances"),
    ignored("run.writable", file.run?.writable, "the image decides which folders are writable"),
    ignored("signals", signals.includes(true), "add the values as metrics from CloudWatch"),
  ]
}

function regionErrors(region: RegionFile, file: File): readonly Check[] {
  const { name, aws, compare, servers = [] } = region
  const baseline = typeof compare === "object" ? compare.to : undefined
  if (!aws)
    return [
      ["name", true, `region "${name}" has no aws settings; a release is an AMI, so every region needs them`],
    ]
  return [
    [
      "name",
      file.run?.health !== "none" && region.host === undefined,
      `region "${name}" needs host: the host name under which its listener rule serves it`,
    ],
    unsupported("listen", region.listen, "the load balancer has its own listeners, so use host"),
    unsupported("mirror", region.mirror, "a load balancer cannot mirror requests, so use a canary"),
    unsupported("sticky", region.sticky === "none" ? undefined : region.sticky, "use aws.stickiness"),
    unsupported("trustedProxies", region.trustedProxies, "configure X-Forwarded-For on the load balancer"),
    unsupported("holdRequests", region.holdRequests, "a load balancer cannot hold requests, so remove it"),
    unsupported("routers", region.routers, "the load balancer receives the traffic, so remove it"),
    unsupported(
      "autoscale.behavior",
      region.autoscale?.behavior,
      "add scaling policies to the live group instead",
    ),
    [
      "autoscale.metrics",
      region.autoscale?.metrics?.some(({ TargetValue }) => typeof TargetValue !== "number"),
      "on AWS, each entry of autoscale.metrics is a TargetTrackingConfiguration; give it a numeric TargetValue",
    ],
    ["servers", servers.length > 1, "one agent manages a region on AWS; list at most one server"],
    [
      "compare.to",
      baseline !== undefined && baseline !== "previous" && baseline !== "peers",
      `compare.to: ${baseline} is not supported on AWS; use previous`,
    ],
  ]
}

function settingsErrors(aws: AwsFile, file: File, index: number): readonly Check[] {
  const { rule, region, stickiness, metricsDelay, healthCodes = "" } = aws
  const [lowest = 0, highest = lowest] = healthCodes.split("-").map(Number)
  const isWorker = file.run?.health === "none"
  const ruleRegion = rule?.split(":")[3]
  const other = file.regions.slice(0, index).find((one) => rule !== undefined && one.aws?.rule === rule)
  const sticky = durationOf(stickiness ?? "1s")
  return [
    [
      "rule",
      !isWorker && rule === undefined,
      "aws.rule is missing; add the ARN of the listener rule that serves this region",
    ],
    [
      "rule",
      isWorker && rule !== undefined,
      "run.health: none serves no HTTP; remove aws.rule, and set aws.region",
    ],
    ["rule", other, `region "${other?.name}" already uses this listener rule; create one rule per region`],
    [
      "region",
      isWorker && awsRegionOf(aws) === undefined,
      "aws.region is missing; add an AWS Region such as eu-west-1",
    ],
    [
      "region",
      region && ruleRegion && region !== ruleRegion,
      `aws.region is ${region}, but aws.rule is in ${ruleRegion}; remove aws.region`,
    ],
    [
      "stickiness",
      sticky < 1_000 || sticky > 604_800_000,
      `aws.stickiness is ${stickiness}; use a value from 1s to 168h`,
    ],
    ["healthCodes", lowest > highest, `aws.healthCodes is ${healthCodes}; write the lower status first`],
    [
      "metricsDelay",
      durationOf(metricsDelay ?? 0) > 600_000,
      `aws.metricsDelay is ${metricsDelay}; use 10m or less`,
    ],
    ...Object.entries(aws.tags ?? {}).map(
      ([key, value]): Check => [
        "tags",
        !/^[\p{L}\p{Z}\p{N}_.:/=+@-]{0,256}$/u.test(value),
        `the tag ${key} has the value ${JSON.stringify(value)}; AWS allows up to 256 letters, digits, spaces and _.:/=+@-`,
      ],
    ),
  ]
}
