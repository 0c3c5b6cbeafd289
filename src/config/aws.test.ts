import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { parse } from "yaml"
import { readPolicy } from "./read-policy.ts"

const text = readFileSync("examples/packer/immunity.yaml", "utf8")
const example = parse(text)
const [staging, production] = example.regions

function messagesWith(keys: object, region: object = {}, aws: object = {}): string {
  const regions = [staging, { ...production, aws: { ...production.aws, ...aws }, ...region }]
  const read = readPolicy(JSON.stringify({ ...example, regions, ...keys }), { file: "immunity.yaml" })
  return ("problems" in read ? read.problems : read.warnings)
    .map(({ severity, message }) => `${severity}: ${message}`)
    .join("\n")
}

it("reads the Packer example, with the load balancer as its router and source of metrics", () => {
  expect(readPolicy(text, { file: "immunity.yaml" })).toMatchObject({
    warnings: [],
    policy: {
      router: "alb",
      metrics: [
        ...Array(4).fill({ source: { type: "router", delay: 180_000 } }),
        { source: { type: "agent" } },
      ],
      regions: [
        { platform: { aws: { region: "us-east-2", port: 8080, launchTemplateVersion: "$Default" } } },
        { platform: { aws: { region: "eu-west-1", instanceType: "m7i.large", stickiness: 3_600_000 } } },
      ],
    },
  })
})

it("autoscale.cpu measures the whole instance, which has no containers", () => {
  const regions = [staging, { ...production, autoscale: { max: 9, cpu: "60%" } }]
  const metrics = [{ resource: { name: "cpu", target: { averageUtilization: 60 } } }]
  expect(readPolicy(JSON.stringify({ ...example, regions }), { file: "immunity.yaml" })).toMatchObject({
    policy: { regions: [{}, { autoscale: { metrics } }] },
  })
})

it("passes aws.healthCodes to the provider", () => {
  const read = readPolicy(`${text}      healthCodes: 200-299\n`, { file: "immunity.yaml" })
  expect(read).toMatchObject({ policy: { regions: [{}, { platform: { aws: { healthCodes: "200-299" } } }] } })
})

it.each([
  [{ release: "migrate" }, {}, {}, "error: release is not supported on AWS"],
  [{ drill: { every: "24h" } }, {}, {}, "error: drill is not supported on AWS"],
  [{ run: { data: "uploads" } }, {}, {}, "error: run.data is not supported on AWS"],
  [{ run: { keep: 3 } }, {}, {}, "error: run.keep is 3"],
  [{ run: { protocol: "grpc" } }, {}, {}, "error: run.protocol: grpc is not supported with router: alb"],
  [
    { processes: { mail: { start: "x", memory: "1GB" } } },
    {},
    {},
    "error: processes.mail.memory is not supported",
  ],
  [{ router: "haproxy" }, {}, {}, "error: router: haproxy cannot serve AWS regions"],
  [{ timeouts: { idle: "1m" } }, {}, {}, "warning: timeouts has no effect on AWS"],
  [{}, { mirror: "staging" }, {}, "error: mirror is not supported on AWS"],
  [{}, { autoscale: { max: 9, metrics: [{ type: "Pods" }] } }, {}, "is a TargetTrackingConfiguration"],
  [{}, { sticky: "address" }, {}, "error: sticky is not supported on AWS; use aws.stickiness"],
  [{}, { aws: undefined, autoscale: undefined }, {}, 'error: region "production" has no aws settings'],
  [{}, { compare: { for: "1m" } }, {}, "warning: CloudWatch reports once per minute"],
  [{}, {}, { rule: undefined }, "error: aws.rule is missing"],
  [{}, {}, { rule: staging.aws.rule }, 'error: region "staging" already uses this listener rule'],
  [{}, {}, { region: "us-east-1" }, "error: aws.region is us-east-1, but aws.rule is in eu-west-1"],
  [{}, {}, { stickiness: "200h" }, "error: aws.stickiness is 200h"],
  [{}, {}, { healthCodes: "200-599" }, "HTTP statuses from 200 to 499"],
  [{}, {}, { healthCodes: "299-200" }, "error: aws.healthCodes is 299-200"],
  [{}, {}, { tags: { team: "a;b" } }, 'error: the tag team has the value "a;b"'],
  [{}, {}, { tags: { "immunity:owner": "x" } }, "not starting with aws: or immunity:"],
])("names what does not work: %j %j %j", (keys, region, aws, message) => {
  expect(messagesWith(keys, region, aws)).toContain(message)
})
