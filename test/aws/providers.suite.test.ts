import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest"
import { autoscaleOf } from "../../src/config/autoscale.ts"
import { type GroupRequest, InsufficientCapacity, type Member } from "../../src/ports/compute.ts"
import { allInstances } from "../../src/ports/counters.ts"
import { readMemberId, tagsOf } from "../../src/providers/aws/names.ts"
import { groupsContract } from "../../src/testing/groups-contract.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { startScriptIn } from "./emulator/boot.ts"
import { errorReply } from "./emulator/call.ts"
import { Emulator } from "./emulator/emulator.ts"
import { shippedPolicy } from "./emulator/iam.ts"
import { hasMoto } from "./emulator/moto.ts"
import { cognitoAction, ProviderBench, type Providers, region, unavailableAction } from "./providers.ts"
import { get, servedBy } from "./shop.ts"

const patience = { timeout: 60_000, interval: 200 }
const { signal } = new AbortController()

describe.skipIf(!hasMoto)("on the emulator", () => {
  let dir: string
  let emulator: Emulator
  const newBench = async () =>
    new ProviderBench(emulator, await emulator.createSite(region, "papi/prod"), dir)
  const aws = () => emulator.moto.clients(region)
  beforeAll(async () => {
    dir = temporaryFolder("immunity-aws")
    emulator = await Emulator.start(dir)
  })
  afterEach(() => expect(emulator.violations.splice(0)).toEqual([]))
  afterAll(async () => {
    await emulator.close()
    removeFolder(dir)
  })

  groupsContract("Auto Scaling groups", async () => {
    const bench = await newBench()
    return {
      open: () => bench.open().groups,
      request: await bench.request(1, { secretEnv: { PASSWORD: "hunter2" } }),
      async autoscale(AutoScalingGroupName, size) {
        const bounds = { AutoScalingGroupName, MaxSize: size, DesiredCapacity: size }
        await emulator.change(region, () => aws().autoScaling.updateAutoScalingGroup(bounds))
      },
      evict: (member) => emulator.terminate({ region, id: readMemberId(member)?.instance ?? "" }),
      leftovers: () => emulator.resources(region),
      close: () => bench.close(),
    }
  })

  describe("the providers", () => {
    let bench: ProviderBench
    let providers: Providers
    const members = async (id: string): Promise<readonly Member[]> =>
      (await providers.groups.list(signal))?.find((group) => group.id === id)?.members ?? []
    const apply = (request: GroupRequest) => providers.groups.apply(request, bench.fence(), signal)
    const start = async (request: GroupRequest): Promise<GroupRequest> => {
      await until("the group", () => apply(request).then(() => true), 10_000)
      await expect.poll(() => members(request.id), patience).toMatchObject([{ health: "ready" }])
      return request
    }
    const route = (...spec: Parameters<ProviderBench["route"]>) =>
      providers.router.setRoutes(bench.fence(), [bench.route(...spec)], signal)
    const removeAll = () =>
      expect
        .poll(async () => {
          const left = (await providers.groups.list(signal)) ?? []
          await Promise.allSettled(left.map(({ id }) => providers.groups.remove(id, "done", signal)))
          return left
        }, patience)
        .toEqual([])

    beforeEach(async () => {
      bench = await newBench()
      providers = bench.open()
    })
    afterEach(async () => {
      emulator.intercept = () => undefined
      emulator.policy = undefined
      await removeAll()
      await bench.close()
      expect(await emulator.resources(region)).toEqual([])
    })

    it("copy the user's template, and pass secrets through Parameter Store alone and text as text", async () => {
      const text = `'"$(exit 1)\`exit 1\` {{ssm:x}} \\ ü\n--\n`
      const secret = `hunter2${text}${"x".repeat(5_000)}`
      const base = await bench.request(1)
      const { id } = await start({
        ...base,
        run: { ...base.run, env: { GREETING: text, secrets: "mine", PORT: "1" } },
        secretEnv: { PASSWORD: secret },
        configuration: { version: 2, values: { PASSWORD: { plain: secret } } },
        platform: bench.platform({ instanceType: "m7g.large", tags: { team: "a b" } }),
      })
      const { env, file } = (await (await get(bench.site, "/env")).json()) as { env: object; file: string }
      const [member] = await members(id)
      expect(env).toMatchObject({
        GREETING: text,
        secrets: "mine",
        PASSWORD: secret,
        IMMUNITY_INSTANCE: member?.id,
      })
      expect(JSON.parse(file)).toMatchObject({ app: "papi", version: 2, values: { PASSWORD: secret } })
      const versions = await aws().ec2.describeLaunchTemplateVersions({ LaunchTemplateName: id })
      const data = versions.LaunchTemplateVersions?.[0]?.LaunchTemplateData
      expect(data).toMatchObject({ InstanceType: "m7g.large", KeyName: "ops" })
      expect(data?.TagSpecifications?.[0]?.Tags).toContainEqual({ Key: "team", Value: "a b" })
      expect(atob(data?.UserData ?? "")).toContain(btoa("#!/bin/sh\necho base\n"))
      expect(startScriptIn(data?.UserData ?? "")).not.toContain("hunter2")
      const { Parameters = [] } = await aws().ssm.describeParameters({})
      expect(Parameters.map(({ Type }) => Type)).toEqual(Array(4).fill("SecureString"))
    })

    it("keep a client on its side of a split, but not beyond a rollback", async () => {
      await start(await bench.request(1))
      await start(await bench.request(2))
      const sticky = { stickiness: 3_600_000 }
      await route({ 1: 0.01, 2: 99.99 }, sticky)
      const cookies = await Promise.all([1, 2, 3].map(() => get(bench.site)))
      const cookie =
        cookies.map(({ headers }) => headers.get("set-cookie") ?? "").find((one) => one.includes("r2")) ?? ""
      await route({ 1: 50, 2: 50 }, sticky)
      expect([await servedBy(bench.site), await servedBy(bench.site, cookie)]).toEqual([["r1", "r2"], ["r2"]])
      await route({ 1: 100, 2: 0 }, sticky)
      expect(await servedBy(bench.site, cookie)).toEqual(["r1"])
    })

    it("release a group only after its requests have had time to finish", async () => {
      const { id } = await start(await bench.request(1))
      await start(await bench.request(2))
      await route({ 1: 100 })
      const slow = get(bench.site, "/slow")
      await sleep(200)
      await route({ 1: 0, 2: 100 })
      const member = (await members(id))[0]?.id ?? ""
      await expect
        .poll(() => providers.router.release(bench.fence(), member, 2_000, signal), patience)
        .toEqual({ kind: "released" })
      await providers.groups.remove(id, "done", signal)
      expect(await (await slow).text()).toBe("r1")
    })

    it("revert external changes of the rule, and leave the user's own target group in it", async () => {
      const TargetGroupArn = await bench.forwardToLegacy()
      const weights = () =>
        [...bench.site.balancer.weights].map(([arn, weight]) => `${arn.split("/")[1]?.slice(0, 6)} ${weight}`)
      await start(await bench.request(1))
      expect(weights()).toEqual(["legacy 1", "papi-p 0"])
      await route({ 1: 100 })
      await bench.setActions([{ Type: "forward", TargetGroupArn }])
      await expect.poll(weights, patience).toEqual(["papi-p 100", "legacy 0"])
      await removeAll()
      expect(weights()).toEqual(["legacy 1"])
    })

    it("refuse sticky sessions before they create anything, and name the fix", async () => {
      const legacy = await bench.forwardToLegacy({ "stickiness.enabled": "true" })
      const request = await bench.request(1)
      await expect(apply(request)).rejects.toThrow(`--target-group-arn ${legacy}`)
      expect(await emulator.resources(region)).toEqual([])
      await bench.setAttributes(legacy, { "stickiness.enabled": "false" })
      await start(request)
    })

    it("roll back although sticky sessions were turned on during the split", async () => {
      await start(await bench.request(1))
      await start(await bench.request(2))
      const sticky = { stickiness: 3_600_000 }
      await route({ 1: 50, 2: 50 }, sticky)
      const [stable = ""] = bench.site.balancer.weights.keys()
      await bench.setAttributes(stable, { "stickiness.enabled": "true" })
      await route({ 1: 100, 2: 0 }, sticky)
      expect([...bench.site.balancer.weights]).toEqual([[stable, 100]])
      await expect
        .poll(async () => (await providers.router.state(signal)).degraded, patience)
        .toContain("turn off sticky sessions")
      await bench.setAttributes(stable, { "stickiness.enabled": "false" })
    })

    it("give a new target group the algorithm and slow start of the one with the traffic", async () => {
      const [algorithm, slowStart] = ["load_balancing.algorithm.type", "slow_start.duration_seconds"]
      const crossZone = "load_balancing.cross_zone.enabled"
      const arnOf = (pool: string) =>
        [...bench.site.balancer.weights.keys()].find((arn) => arn.includes(pool)) ?? ""
      const attributesOf = async (pool: string) =>
        tagsOf((await aws().elb.describeTargetGroupAttributes({ TargetGroupArn: arnOf(pool) })).Attributes)
      await bench.forwardToLegacy({ [algorithm]: "least_outstanding_requests", [crossZone]: "false" })
      await start(await bench.request(1))
      expect(await attributesOf("-r1-")).toMatchObject({
        [algorithm]: "least_outstanding_requests",
        [crossZone]: "use_load_balancer_configuration",
      })
      await route({ 1: 100 })
      const changed = { [algorithm]: "round_robin", [slowStart]: "60" }
      await bench.setAttributes(arnOf("-r1-"), changed)
      await start(await bench.request(2))
      expect(await attributesOf("-r2-")).toMatchObject(changed)
    })

    it("change a rule that authenticates with Cognito", async () => {
      await bench.setActions([cognitoAction, unavailableAction])
      await start(await bench.request(1))
      expect(bench.site.balancer.actions).toMatchObject([cognitoAction, { Type: "forward" }])
    })

    it("take the root volume from the release's image, and other volumes from the template", async () => {
      const { ec2 } = aws()
      const { VolumeId } = await ec2.createVolume({ AvailabilityZone: `${region}a`, Size: 8 })
      const { SnapshotId } = await ec2.createSnapshot({ VolumeId })
      const data = { DeviceName: "/dev/sdf", Ebs: { SnapshotId } }
      const version = await bench.addTemplateVersion({
        BlockDeviceMappings: [{ DeviceName: "/dev/sda1", Ebs: { SnapshotId, VolumeSize: 30 } }, data],
        IamInstanceProfile: { Name: "shop" },
      })
      const { id } = await start(await bench.request(1, { platform: bench.platform(version) }))
      const { LaunchTemplateVersions } = await ec2.describeLaunchTemplateVersions({ LaunchTemplateName: id })
      expect(LaunchTemplateVersions?.[0]?.LaunchTemplateData?.BlockDeviceMappings).toEqual([
        { DeviceName: "/dev/sda1", Ebs: { VolumeSize: 30 } },
        data,
      ])
    })

    it("accept a health path that redirects, unless aws.healthCodes excludes it", async () => {
      const base = await bench.request(1)
      const run = { ...base.run, health: { ...base.run.health, path: "/moved" } }
      await start({ ...base, run })
      const strict = await bench.request(2, { run, platform: bench.platform({ healthCodes: "200-299" }) })
      await apply(strict)
      const address = async () => (await members(strict.id))[0]?.address
      await until("the instance", async () => (await fetch(`http://${await address()}/`)).ok)
      await sleep(2_000)
      // A running provider would return its reading from before the wait.
      providers = bench.open()
      expect(await members(strict.id)).toMatchObject([{ health: "starting", probe: "Health checks failed" }])
    })

    it("say why the load balancer does not use an instance, also after a restart", async () => {
      const platform = bench.platform({ subnets: [await bench.addUnservedSubnet()], startTimeout: 1_000 })
      const request = await bench.request(1, { platform })
      await apply(request)
      const unused = [{ health: "starting", probe: "Its zone is not enabled" }]
      await expect.poll(() => members(request.id), patience).toMatchObject(unused)
      await sleep(2_000)
      providers = bench.open()
      expect(await members(request.id)).toMatchObject(unused)
    })

    it("assume after a restart that a standby group outside the rule is ready", async () => {
      const platform = bench.platform({ startTimeout: 1_000 })
      const { id } = await start(await bench.request(1, { platform }))
      await bench.setActions([unavailableAction])
      await sleep(2_000)
      providers = bench.open()
      expect(await members(id)).toMatchObject([{ health: "ready" }])
    })

    const groupMetrics = { Granularity: "1Minute", Metrics: ["GroupInServiceInstances"] }

    it("give the next group the group metrics of the last one", async () => {
      const { autoScaling } = aws()
      const first = await start(await bench.request(1))
      await autoScaling.enableMetricsCollection({ AutoScalingGroupName: first.id, ...groupMetrics })
      const { id } = await start(await bench.request(2))
      const { AutoScalingGroups } = await autoScaling.describeAutoScalingGroups({
        AutoScalingGroupNames: [id],
      })
      expect(AutoScalingGroups).toMatchObject([{ EnabledMetrics: [{ Metric: "GroupInServiceInstances" }] }])
    })

    it("deploy without the permissions that only inheritance needs, and warn about lost metrics", async () => {
      const without = [
        "autoscaling:EnableMetricsCollection",
        "elasticloadbalancing:DescribeTargetGroupAttributes",
      ]
      emulator.policy = shippedPolicy({ without })
      await bench.forwardToLegacy()
      const first = await start(await bench.request(1))
      await aws().autoScaling.enableMetricsCollection({ AutoScalingGroupName: first.id, ...groupMetrics })
      await start(await bench.request(2))
      await route({ 1: 0, 2: 100 })
      expect(await servedBy(bench.site)).toEqual(["r2"])
      expect(providers.warnings()).toEqual([expect.stringContaining("autoscaling:EnableMetricsCollection")])
      await removeAll()
      expect(providers.warnings()).toEqual([])
    })

    it("give the next group the scaling policies, alarms and maximum of the last one", async () => {
      const { autoScaling, cloudWatch } = aws()
      const metrics = [
        {
          PredefinedMetricSpecification: { PredefinedMetricType: "ALBRequestCountPerTarget" },
          TargetValue: 500,
        },
      ]
      const cpu = autoscaleOf({ max: 7, cpu: "60%" }).metrics ?? []
      const first = await start(
        await bench.request(1, { autoscale: { max: 7, metrics: [...metrics, ...cpu] } }),
      )
      const AutoScalingGroupName = first.id
      const { ScalingPolicies: own = [] } = await autoScaling.describePolicies({ AutoScalingGroupName })
      expect(own[1]?.TargetTrackingConfiguration).toMatchObject({
        PredefinedMetricSpecification: { PredefinedMetricType: "ASGAverageCPUUtilization" },
        TargetValue: 60,
      })
      const step = {
        PolicyType: "StepScaling",
        AdjustmentType: "ChangeInCapacity",
        StepAdjustments: [{ MetricIntervalLowerBound: 0, ScalingAdjustment: 2 }],
      }
      await autoScaling.putScalingPolicy({
        AutoScalingGroupName,
        PolicyName: "burst",
        ...step,
      })
      const { PolicyARN = "" } =
        (await autoScaling.describePolicies({ PolicyNames: ["burst"] })).ScalingPolicies?.[0] ?? {}
      await cloudWatch.putMetricAlarm({
        AlarmName: "busy",
        Namespace: "AWS/EC2",
        MetricName: "CPUUtilization",
        Statistic: "Average",
        Period: 60,

        EvaluationPeriods: 2,
        Threshold: 90,
        ComparisonOperator: "GreaterThanThreshold",
        AlarmActions: [PolicyARN],
        Dimensions: [{ Name: "AutoScalingGroupName", Value: first.id }],
      })
      const label = async (id: string) =>
        (
          await autoScaling.describePolicies({
            AutoScalingGroupName: id,
            PolicyTypes: ["TargetTrackingScaling"],
          })
        ).ScalingPolicies?.map(
          (policy) => policy.TargetTrackingConfiguration?.PredefinedMetricSpecification?.ResourceLabel,
        )
      const [declared = ""] = (await label(first.id)) ?? []
      expect(declared).toMatch(/^app\/papi-prod-base\d+\/\w+\/targetgroup\/papi-prod-r1-1-\w+\/\w+$/)
      await autoScaling.putScalingPolicy({
        AutoScalingGroupName,
        PolicyName: "requests",
        PolicyType: "TargetTrackingScaling",
        TargetTrackingConfiguration: {
          PredefinedMetricSpecification: {
            PredefinedMetricType: "ALBRequestCountPerTarget",
            ResourceLabel: declared,
          },
          TargetValue: 100,
        },
      })
      const { id } = await start(await bench.request(2))
      expect(await label(id)).toEqual([expect.stringContaining("/targetgroup/papi-prod-r2-2-")])
      const { ScalingPolicies } = await autoScaling.describePolicies({
        AutoScalingGroupName: id,
        PolicyNames: ["burst"],
      })
      expect(ScalingPolicies).toMatchObject([step])
      expect((await cloudWatch.describeAlarms({ AlarmNamePrefix: "immunity/" })).MetricAlarms).toMatchObject([
        { Threshold: 90, Dimensions: [{ Value: id }], AlarmActions: [ScalingPolicies?.[0]?.PolicyARN] },
      ])
      const { AutoScalingGroups } = await autoScaling.describeAutoScalingGroups({
        AutoScalingGroupNames: [id],
      })
      expect(AutoScalingGroups).toMatchObject([{ MinSize: 1, MaxSize: 7 }])
      await removeAll()
      expect(await emulator.resources(region)).toEqual(["alarm busy"])
      await cloudWatch.deleteAlarms({ AlarmNames: ["busy"] })
    })

    it("report an application's exit as a crash, and run a worker without a target group", async () => {
      const { id } = await start(await bench.request(1))
      await start(await bench.request(2, { serves: undefined, process: "mail" }))
      expect(
        (await emulator.resources(region)).filter((name) => name.startsWith("target-group")),
      ).toHaveLength(1)
      expect((await get(bench.site, "/crash")).status).toBe(502)
      const exit = await until("an exit", async () => (await members(id)).find((one) => one.exit)?.exit)
      expect(exit).toEqual({ because: "the application exited, which shut its instance down" })
    })

    it("report quotas and failed launches in AWS's words", async () => {
      const request = await bench.request(1)
      const message = "The maximum number of target groups has been reached"
      emulator.intercept = (call) =>
        call.action.endsWith(":CreateTargetGroup")
          ? errorReply(call, "TooManyTargetGroups", message)
          : undefined
      await expect(apply(request)).rejects.toSatisfy(
        (error) => error instanceof InsufficientCapacity && error.message.includes(message),
      )
      emulator.intercept = () => undefined
      emulator.launchFailure = "You have requested more vCPU capacity than your current vCPU limit"
      await until("the group", () => apply(request).then(() => true), 10_000)
      await expect
        .poll(() => providers.groups.list(signal), patience)
        .toMatchObject([{ shortage: emulator.launchFailure }])
      await emulator.restoreCapacity()
      await expect
        .poll(async () => (await providers.groups.list(signal))?.map(({ shortage }) => shortage), patience)
        .toEqual([undefined])
    })

    it("neither use nor delete what belongs to others", async () => {
      const request = await bench.request(1)
      await expect(apply({ ...request, serves: { route: "shop/prod", pool: "r1" } })).rejects.toThrow(
        "aws.rule belongs to papi/prod",
      )
      await start(request)
      const before = await emulator.resources(region)
      const other = bench.open("other").groups
      await expect(other.apply(request, bench.fence(), signal)).rejects.toThrow(
        "belongs to another installation",
      )
      await other.remove(request.id, "done", signal)
      expect([await other.list(signal), await emulator.resources(region)]).toEqual([[], before])

      const AutoScalingGroupName = "papi-prod-r2-2"
      const LaunchTemplate = { LaunchTemplateName: request.id, Version: "1" }
      await aws().autoScaling.createAutoScalingGroup({
        AutoScalingGroupName,
        LaunchTemplate,
        MinSize: 0,
        MaxSize: 0,
        VPCZoneIdentifier: bench.site.aws.subnets[0],
      })
      await expect(apply(await bench.request(2))).rejects.toThrow("was not created by this installation")
      await removeAll()
      expect(await emulator.resources(region)).toEqual([`group ${AutoScalingGroupName}`])
      await aws().autoScaling.deleteAutoScalingGroup({ AutoScalingGroupName })
    })

    it("count the load balancer's own errors against the group that did not respond", async () => {
      const { rule } = bench.site.aws
      await start(await bench.request(1))
      await start(await bench.request(2))
      await route({ 1: 50, 2: 50 }, { metricsDelay: 300_000 })
      const read = async () => (await providers.router.counters(signal)).routes["papi/prod"]
      const from = (await read())?.delayed?.until ?? 0
      const loadBalancer = rule.split("/").slice(1, 4).join("/")
      const [old = [], fresh = []] = [...bench.site.balancer.weights.keys()].map((arn) => [
        loadBalancer,
        arn.split(":")[5] ?? "",
      ])
      const add = (name: string, dimensions: readonly string[], values: readonly number[]) => {
        for (const value of values) emulator.metrics.add(name, dimensions, value, from)
      }
      add("RequestCount", old, [3])
      add("TargetResponseTime", old, [0.001, 0.002, 50])
      add("RequestCount", fresh, [5])
      add("TargetResponseTime", fresh, [0.001, 0.001])
      add("HTTPCode_Target_5XX_Count", fresh, [1])
      add("HTTPCode_ELB_5XX_Count", [loadBalancer], [2])
      await route({ 1: 50, 2: 50 }, { metricsDelay: 180_000 })
      await expect.poll(read, patience).toMatchObject({
        // The next minute is due as well, but it has not arrived.
        delayed: { until: from + 60_000, problem: undefined },
        pools: {
          r1: {
            [allInstances]: {
              requests: 3,
              bad: 0,
              latency: [
                [95, 2],
                [512, 1],
              ],
            },
          },
          r2: { [allInstances]: { requests: 4, bad: 3 } },
        },
      })
      await route({ 1: 50, 2: 50 }, { metricsDelay: 0 })
      expect((await read())?.delayed?.problem).toContain("CloudWatch has no load balancer metrics after")
    })
  })

  it("the IAM policy allows releases no more than the tests above need", () => {
    const forReleases = shippedPolicy().filter(({ Sid }) => Sid !== "OnlyForDoctor")
    const allowed = new Set(forReleases.flatMap(({ Action }) => Action))
    expect([...allowed].sort()).toEqual([...emulator.checkedActions].sort())
  })
})
