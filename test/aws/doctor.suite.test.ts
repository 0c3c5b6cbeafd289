import { writeFileSync } from "node:fs"
import { join } from "node:path"
import type { RequestLaunchTemplateData } from "@aws-sdk/client-ec2"
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest"
import { freePort } from "../../src/testing/http-server.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import type { Diagnosis } from "../../src/tools/doctor/diagnosis.ts"
import { type PreflightOptions, preflight } from "../../src/tools/doctor/preflight.ts"
import { immunity } from "../support/run.ts"
import { errorReply, resultReply } from "./emulator/call.ts"
import { Emulator } from "./emulator/emulator.ts"
import { shippedPolicy } from "./emulator/iam.ts"
import { awsEnvironment, hasMoto } from "./emulator/moto.ts"
import { cognitoAction, ProviderBench, region, unavailableAction } from "./providers.ts"

describe.skipIf(!hasMoto)("immunity doctor on AWS", () => {
  let dir: string
  let emulator: Emulator
  let bench: ProviderBench
  let template: RequestLaunchTemplateData
  const aws = () => emulator.moto.clients(region)

  async function securityGroup(GroupName: string): Promise<string> {
    const request = { GroupName, Description: GroupName, VpcId: bench.site.vpc }
    return (await aws().ec2.createSecurityGroup(request)).GroupId ?? ""
  }

  /** An immunity.yaml for the site, with other `aws` settings and other contents of its launch template. */
  async function fileWith(settings: object = {}, data: RequestLaunchTemplateData = {}): Promise<string> {
    const launchTemplateVersion = Number(
      (await bench.addTemplateVersion({ ...template, ...data })).launchTemplateVersion,
    )
    const regions = [
      {
        name: "prod",
        host: "papi.example.com",
        aws: { ...bench.site.aws, launchTemplateVersion, ...settings },
      },
    ]
    const file = join(dir, "immunity.yaml")
    writeFileSync(file, JSON.stringify({ version: 1, app: "papi", start: "x", build: { by: "ci" }, regions }))
    return file
  }

  /** The findings about AWS that need attention, as lines. */
  async function check(
    file: Promise<string> = fileWith(),
    flags: Partial<PreflightOptions> = {},
  ): Promise<readonly string[]> {
    const choice = { compute: "aws", awsRegions: region, awsOwner: "test" }
    const findings = await preflight({ dir: join(dir, "none"), file: await file, ...choice, ...flags })
    return findings.flatMap(({ state, says, next }) => (next ? `${state} ${says}; ${next}` : []))
  }

  async function run(env: Readonly<Record<string, string>> = {}) {
    const flags = [
      "--compute",
      "aws",
      "--aws-regions",
      region,
      "--aws-owner",
      "test",
      "--file",
      await fileWith(),
    ]
    const local = ["--dir", join(dir, "none"), "--server", `http://127.0.0.1:${await freePort()}`]
    const { code, stdout } = await immunity(["doctor", "--json", ...local, ...flags], {
      ...awsEnvironment(emulator.url),
      ...env,
    })
    return {
      code,
      findings: (JSON.parse(stdout) as readonly Diagnosis[]).filter(({ about }) => about === "aws"),
    }
  }

  const only = (...patterns: readonly RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern))

  beforeAll(async () => {
    dir = temporaryFolder("immunity-aws")
    emulator = await Emulator.start(dir)
    Object.assign(process.env, awsEnvironment(emulator.url))
  })
  beforeEach(async () => {
    bench = new ProviderBench(emulator, await emulator.createSite(region, "papi/prod"), dir)
    const { rule, port, launchTemplate } = bench.site.aws
    const [balancer, GroupId] = [await securityGroup("balancer"), await securityGroup("instances")]
    const { LoadBalancers } = await aws().elb.describeLoadBalancers({ Names: [launchTemplate] })
    await aws().elb.setSecurityGroups({
      LoadBalancerArn: LoadBalancers?.[0]?.LoadBalancerArn,
      SecurityGroups: [balancer],
    })
    await aws().ec2.authorizeSecurityGroupIngress({
      GroupId,
      IpPermissions: [
        { IpProtocol: "tcp", FromPort: port, ToPort: port, UserIdGroupPairs: [{ GroupId: balancer }] },
      ],
    })
    const ImageId = await emulator.createImage(region, rule)
    template = { ImageId, SecurityGroupIds: [GroupId], IamInstanceProfile: { Name: "shop" } }
    emulator.policy = shippedPolicy({ owner: "test" })
    emulator.intercept = () => undefined
  })
  afterEach(() => {
    expect(emulator.calls.splice(0).filter(({ isMutating }) => isMutating)).toEqual([])
    expect(emulator.violations.splice(0)).toEqual([])
  })
  afterAll(async () => {
    await emulator.close()
    removeFolder(dir)
  })

  it("finds a healthy account healthy with the shipped policy, and changes nothing", async () => {
    await bench.forwardToLegacy()
    const { code, findings } = await run()
    expect(findings.map(({ state }) => state)).toEqual(["well", "well", "note"])
    expect([code, await emulator.resources(region)]).toEqual([0, []])
    const forDoctor = shippedPolicy().find(({ Sid }) => Sid === "OnlyForDoctor")?.Action ?? ["missing"]
    expect([...emulator.checkedActions]).toEqual(expect.arrayContaining([...forDoctor, "iam:PassRole"]))
  })

  it("exits with 1 without credentials", async () => {
    const { code, findings } = await run({
      AWS_ACCESS_KEY_ID: "",
      AWS_SECRET_ACCESS_KEY: "",
      AWS_WEB_IDENTITY_TOKEN_FILE: "",
      AWS_CONTAINER_CREDENTIALS_FULL_URI: "",
      AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: "",
    })
    expect([code, findings[0]]).toMatchObject([1, { says: expect.stringContaining("no valid credentials") }])
  })

  it("reports rejected credentials once", async () => {
    emulator.intercept = (call) => errorReply(call, "AuthFailure", "the key is unknown")
    expect(await check()).toEqual(only(/^problem .*no valid credentials: the key is unknown/))
  })

  it("names the permissions that a release lacks", async () => {
    emulator.policy = shippedPolicy({
      without: ["ec2:DescribeVpcs", "cloudwatch:GetMetricData", "iam:PassRole"],
    })
    expect(await check()).toEqual(
      only(
        /^problem .*lack cloudwatch:GetMetricData, ec2:DescribeVpcs;/,
        /^problem .*dry run.*INSTANCE_ROLE/,
      ),
    )
  })

  it("checks the owner against the policy, and asks for a missing one", async () => {
    expect(await check(fileWith(), { awsOwner: "other" })).toEqual(
      only(/^problem .*lack ec2:CreateLaunchTemplate, ssm:ListTagsForResource; .*other as OWNER/),
    )
    expect(await check(fileWith(), { awsOwner: undefined })).toEqual(only(/^unknown .*--aws-owner/))
  })

  it("reports unknown for reads that only it needs", async () => {
    await bench.forwardToLegacy()
    const without = [
      "ec2:DescribeInstanceTypeOfferings",
      "elasticloadbalancing:DescribeLoadBalancers",
      "ec2:DescribeSecurityGroups",
      "elasticloadbalancing:DescribeTargetGroupAttributes",
    ]
    emulator.policy = shippedPolicy({ without })
    expect(await check()).toEqual(
      only(...without.map((action) => new RegExp(`^unknown .*; allow ${action}`))),
    )
  })

  it.each([
    [{ launchTemplate: "nonsense" }, {}, /^problem .*launch template nonsense.*correct aws.launchTemplate/],
    [{ launchTemplateVersion: 99 }, {}, /^problem .*version 99 of/],
    [{}, { InstanceType: undefined }, /^problem .*no instance type; set aws.instanceType/],
    [{ instanceType: "z9.huge" }, {}, /^problem .*z9.huge is not offered/],
    [{ subnets: ["subnet-00000000"] }, {}, /^problem .*aws.subnets cannot be used/],
    [{ port: 9 }, {}, /^problem .*on port 9; aws ec2 authorize-security-group-ingress --group-id sg-/],
    [{}, { SecurityGroupIds: undefined }, /^problem .*no security group of the launch template admits/],
    [{}, { IamInstanceProfile: undefined }, /^note .*no instance profile/],
    [{}, { ImageId: undefined }, /^unknown .*a dry run needs an AMI/],
  ])("names the fix for the settings %j and the template %o", async (settings, data, line) => {
    expect(await check(fileWith(settings, data))).toEqual(only(line))
  })

  it("finds subnets that the load balancer does not serve", async () => {
    const other = await emulator.createSite(region, "cart/prod")
    const subnets = [await bench.addUnservedSubnet()]
    expect(await check(fileWith({ subnets }))).toEqual(only(/^problem .*eu-west-1c, which the load balancer/))
    expect(await check(fileWith({ subnets: other.aws.subnets.slice(1) }))).toEqual(
      only(/^problem .*subnet-\w+ is in vpc-/, /^problem .*sg-\w+ is in vpc-/),
    )
  })

  it("finds a rule that is missing, untagged, or in a Region that is not managed", async () => {
    const { rule } = bench.site.aws
    expect(await check(fileWith({ rule: `${rule}0` }))).toEqual(
      only(/^problem .*aws.rule .*create a listener rule/),
    )
    expect(await check(fileWith(), { awsRegions: "us-east-2" })).toEqual(
      only(/--aws-regions us-east-2,eu-west-1$/),
    )
    await aws().elb.removeTags({ ResourceArns: [rule], TagKeys: ["immunity:route"] })
    expect(await check()).toEqual(only(/^problem .*not tagged.*Key=immunity:route,Value=papi\/prod$/))
  })

  it("finds a listener's default rule", async () => {
    emulator.intercept = (call) =>
      call.action.endsWith(":DescribeRules")
        ? resultReply(
            call,
            `<Rules><member><RuleArn>${bench.site.aws.rule}</RuleArn><IsDefault>true</IsDefault></member></Rules>`,
          )
        : undefined
    expect(await check()).toEqual(only(/^problem .*default rule; create a listener rule/))
  })

  it("names the user pool of a rule with Cognito", async () => {
    await bench.setActions([cognitoAction, unavailableAction])
    expect(await check()).toEqual(only(/^note .*DescribeUserPoolClient on arn:.*eu-west-1_shop$/))
  })

  it("finds sticky sessions and predictive policies behind the rule", async () => {
    const legacy = await bench.forwardToLegacy({ "stickiness.enabled": "true" })
    const { launchTemplate, subnets } = bench.site.aws
    const AutoScalingGroupName = `legacy-${launchTemplate}`
    const { launchTemplateVersion: Version } = await bench.addTemplateVersion({ ImageId: template.ImageId })
    await aws().autoScaling.createAutoScalingGroup({
      AutoScalingGroupName,
      LaunchTemplate: { LaunchTemplateName: launchTemplate, Version },
      MinSize: 0,
      MaxSize: 1,
      VPCZoneIdentifier: subnets[0],
      TargetGroupARNs: [legacy],
    })
    await aws().autoScaling.putScalingPolicy({
      AutoScalingGroupName,
      PolicyName: "daily",
      PolicyType: "PredictiveScaling",
    })
    expect(await check()).toEqual(
      only(
        /^problem .*sticky sessions.*Value=false$/,
        /^note .*does not inherit/,
        /^note .*policy daily .*24 hours/,
      ),
    )
  })
})
