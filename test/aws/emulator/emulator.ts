import { once } from "node:events"
import { createServer, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { errorText } from "../../../src/lib/error-text.ts"
import { KeyedQueue } from "../../../src/lib/serial-queue.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { Balancer } from "./balancer.ts"
import { type Call, deniedReply, errorReply, type Reply, readCall, resultReply } from "./call.ts"
import { conflictOf } from "./conflicts.ts"
import { Faults } from "./faults.ts"
import { Fleet, type Machine } from "./fleet.ts"
import { allows, requestsOf, type Statement, shippedPolicy } from "./iam.ts"
import { violationOf } from "./limits.ts"
import { MetricStore } from "./metric-store.ts"
import { type Moto, motoTimeoutMs, startMoto } from "./moto.ts"

/** The resources that a user creates before the first release, as the `aws` key of a region. */
export type Site = {
  readonly aws: { launchTemplate: string; subnets: string[]; rule: string; port: number }
  readonly region: string
  readonly balancer: Balancer
  readonly vpc: string
  /** The first two numbers of the VPC's addresses. */
  readonly network: string
}

/**
 * An AWS endpoint on loopback. moto holds the resources; this front adds what moto lacks: running instances,
 * health checks, traffic, load balancer metrics, IAM, limits and faults.
 */
export class Emulator {
  readonly moto: Moto
  readonly fleet: Fleet
  readonly metrics = new MetricStore()
  readonly faults = new Faults()
  readonly calls: Call[] = []
  /** Calls that AWS would reject, and errors of the emulator itself. */
  readonly violations: string[] = []
  /** Replaces the shipped IAM policy, whose refusals are violations. */
  policy: readonly Statement[] | undefined
  /** The actions that IAM has checked. */
  readonly checkedActions = new Set<string>()
  /** Replaces the response to a call, which then has no effect. */
  intercept: (call: Call) => Reply | undefined = () => undefined
  /** Runs when a change has taken effect. If it returns true, the response is lost. */
  afterChange: (call: Call) => boolean | Promise<boolean> = () => false
  /** AWS's message for launches that fail; groups then get no new instances. */
  launchFailure: string | undefined
  readonly #shippedPolicy = shippedPolicy()
  readonly #balancers: Balancer[] = []
  readonly #changes = new KeyedQueue()
  /** The desired sizes that `launchFailure` kept groups from reaching. */
  readonly #unfulfilled = new Map<string, { readonly region: string; readonly size: number }>()
  readonly #server: Server = createServer({ keepAliveTimeout: 600_000 }, async (request, response) => {
    const call = await readCall(request).catch(() => undefined)
    const reply = call && (await this.#respond(call))
    const type = call?.isJson ? call.headers["content-type"] : "text/xml"
    if (reply) response.writeHead(reply.status, { "content-type": type }).end(reply.body)
    else response.destroy()
  })

  private constructor(moto: Moto, dir: string) {
    this.moto = moto
    this.fleet = new Fleet(moto, dir, (machine) => void this.terminate(machine))
  }

  static async start(dir: string): Promise<Emulator> {
    const emulator = new Emulator(await startMoto(dir), dir)
    await once(emulator.#server.listen(0, "127.0.0.1"), "listening")
    return emulator
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** A network on loopback addresses, a launch template, and a load balancer with a rule that is tagged for `route`. */
  async createSite(region: string, route: string): Promise<Site> {
    const { ec2, elb } = this.moto.clients(region)
    const name = `${route.replace("/", "-").slice(0, 20)}-base${this.#balancers.length}`
    const network = `127.${this.#balancers.length + 77}`
    const VpcId = (await ec2.createVpc({ CidrBlock: `${network}.0.0/16` })).Vpc?.VpcId ?? ""
    const subnets: string[] = []
    const zones = [`${region}a`, `${region}b`]
    for (const [i, zone] of zones.entries()) {
      const { Subnet } = await ec2.createSubnet({
        VpcId,
        CidrBlock: `${network}.${i}.0/24`,
        AvailabilityZone: zone,
      })
      subnets.push(Subnet?.SubnetId ?? "")
    }
    await ec2.createLaunchTemplate({
      LaunchTemplateName: name,
      LaunchTemplateData: {
        InstanceType: "t3.micro",
        KeyName: "ops",
        UserData: btoa("#!/bin/sh\necho base\n"),
      },
    })
    const { LoadBalancers } = await elb.createLoadBalancer({ Name: name, Subnets: subnets })
    const unavailable = [
      {
        Type: "fixed-response" as const,
        FixedResponseConfig: { StatusCode: "503", ContentType: "text/plain" },
      },
    ]
    const { LoadBalancerArn } = LoadBalancers?.[0] ?? {}
    const { Listeners } = await elb.createListener({
      LoadBalancerArn,
      Protocol: "HTTP",
      Port: 80,
      DefaultActions: unavailable,
    })
    const { Rules } = await elb.createRule({
      ListenerArn: Listeners?.[0]?.ListenerArn,
      Priority: 10,
      Conditions: [{ Field: "host-header", HostHeaderConfig: { Values: ["*.example.com"] } }],
      Actions: unavailable,
      Tags: [{ Key: "immunity:route", Value: route }],
    })
    const rule = Rules?.[0]?.RuleArn ?? ""
    const [port = 0] = await freePorts(1)
    const balancer = new Balancer({ rule, targetPort: port, zones }, this.fleet, this.metrics)
    await balancer.listen()
    this.#balancers.push(balancer)
    return { region, balancer, vpc: VpcId, network, aws: { launchTemplate: name, subnets, rule, port } }
  }

  /** Registers a folder as an AMI; an instance runs its start command there. */
  async createImage(region: string, folder: string): Promise<string> {
    const { ImageId = "" } = await this.moto
      .clients(region)
      .ec2.registerImage({ Name: `image-${this.fleet.images.size}` })
    this.fleet.images.set(ImageId, folder)
    return ImageId
  }

  /** Makes a change as an operator or AWS itself would, and lets the instances and load balancers follow it. */
  change<T>(region: string, act: () => Promise<T>): Promise<T> {
    return this.#changes.run("all", async () => {
      const result = await act()
      for (const balancer of this.#balancers.filter(({ rule }) => rule.includes(`:${region}:`))) {
        const { Rules } = await this.moto.clients(region).elb.describeRules({ RuleArns: [balancer.rule] })
        balancer.actions = Rules?.[0]?.Actions ?? []
      }
      await this.fleet.sync(region)
      return result
    })
  }

  /** Auto Scaling replaces an instance. */
  async terminate({ region, id: InstanceId }: Pick<Machine, "region" | "id">): Promise<void> {
    const { autoScaling } = this.moto.clients(region)
    await this.change(region, async () => {
      const { AutoScalingInstances = [] } = await autoScaling.describeAutoScalingInstances({
        InstanceIds: [InstanceId],
      })
      if (AutoScalingInstances.length > 0)
        await autoScaling.terminateInstanceInAutoScalingGroup({
          InstanceId,
          ShouldDecrementDesiredCapacity: false,
        })
    })
  }

  async restoreCapacity(): Promise<void> {
    this.launchFailure = undefined
    for (const [AutoScalingGroupName, { region, size }] of this.#unfulfilled) {
      const { autoScaling } = this.moto.clients(region)
      await this.change(region, () =>
        autoScaling.updateAutoScalingGroup({ AutoScalingGroupName, DesiredCapacity: size }),
      )
    }
    this.#unfulfilled.clear()
  }

  /** Every resource of the kinds that Immunity creates, except the user's own of a site, as `kind name`. */
  async resources(region: string): Promise<readonly string[]> {
    const { ec2, autoScaling, elb, ssm, cloudWatch } = this.moto.clients(region)
    const { LaunchTemplates = [] } = await ec2.describeLaunchTemplates({})
    const { AutoScalingGroups = [] } = await autoScaling.describeAutoScalingGroups({})
    const { TargetGroups = [] } = await elb.describeTargetGroups({})
    const { Parameters = [] } = await ssm.describeParameters({ MaxResults: 50 })
    const { MetricAlarms = [] } = await cloudWatch.describeAlarms({})
    const running = [{ Name: "instance-state-name", Values: ["running"] }]
    const { Reservations = [] } = await ec2.describeInstances({ Filters: running })
    return [
      ...LaunchTemplates.map((one) => `template ${one.LaunchTemplateName}`),
      ...AutoScalingGroups.map((one) => `group ${one.AutoScalingGroupName}`),
      ...TargetGroups.map((one) => `target-group ${one.TargetGroupName}`),
      ...Parameters.map((one) => `parameter ${one.Name}`),
      ...MetricAlarms.map((one) => `alarm ${one.AlarmName}`),
      ...Reservations.flatMap(({ Instances = [] }) => Instances).map(
        ({ Tags }) => `instance ${Tags?.find(({ Key }) => Key === "immunity:group")?.Value}`,
      ),
    ]
      .filter((one) => !/-base\d+$/.test(one))
      .sort()
  }

  async close(): Promise<void> {
    this.#server.close().closeAllConnections()
    await this.#changes.idle()
    for (const balancer of this.#balancers) balancer.close()
    for (const machine of this.fleet.machines.values()) this.fleet.stop(machine)
    await this.moto.close()
  }

  async #respond(call: Call): Promise<Reply | undefined> {
    try {
      this.calls.push(call)
      const violation = violationOf(call)
      if (violation !== undefined) throw new Error(violation)
      const refusal = this.intercept(call) ?? (await this.#denial(call))
      const reply = refusal ?? (await this.faults.apply(call, () => this.#perform(call)))
      return call.isMutating && reply.status === 200 && (await this.afterChange(call)) ? undefined : reply
    } catch (error) {
      if (this.#server.listening) this.violations.push(`${call.action}: ${errorText(error)}`)
      return errorReply(call, "ValidationError", errorText(error))
    }
  }

  async #denial(call: Call): Promise<Reply | undefined> {
    const requests = await requestsOf(call, this.moto.clients(call.region))
    for (const { action } of requests) this.checkedActions.add(action)
    const denied = requests.find((request) => !allows(this.policy ?? this.#shippedPolicy, request))
    if (denied && !this.policy) this.violations.push(`${call.action}: the policy denies ${denied.action}`)
    return denied && deniedReply(call, denied.action)
  }

  async #perform(call: Call): Promise<Reply> {
    const { action, form, region } = call
    if (call.isMutating) return this.change(region, () => this.#mutate(call))
    if (action === "cloudwatch:GetMetricData")
      return { status: 200, body: JSON.stringify(this.metrics.query(JSON.parse(call.body))) }
    // Only a dry run gets here, and only if IAM allows it.
    if (action === "ec2:RunInstances") return errorReply(call, "DryRunOperation", "the launch would succeed")
    if (action.endsWith(":DescribeTargetHealth")) return this.#targetHealth(call)
    if (
      action.endsWith(":DescribeScalingActivities") &&
      this.#unfulfilled.has(form.get("AutoScalingGroupName") ?? "")
    )
      return resultReply(
        call,
        `<Activities><member><Description>Launching a new EC2 instance.</Description><StatusCode>Failed</StatusCode><StatusMessage>${this.launchFailure}</StatusMessage></member></Activities>`,
      )
    const reply = await this.#forward(call)
    if (action === "autoscaling:DescribePolicies")
      return { ...reply, body: await this.#withAlarms(region, reply.body) }
    return { ...reply, body: this.#corrected(action, reply.body) }
  }

  /** Adds the rules that moto lacks. */
  async #mutate(call: Call): Promise<Reply> {
    const { action, form, region } = call
    const { autoScaling } = this.moto.clients(region)
    const conflict = await conflictOf(call, this.moto.clients(region))
    if (conflict) return conflict
    if (action.endsWith(":CreateTargetGroup"))
      for (const balancer of this.#balancers) balancer.addHealthCheck(form)
    const name = form.get("AutoScalingGroupName") ?? ""
    const groups = action.startsWith("autoscaling:")
      ? (await autoScaling.describeAutoScalingGroups({})).AutoScalingGroups
      : []
    const group = groups?.find(
      (one) =>
        one.AutoScalingGroupName === name ||
        one.Instances?.some(({ InstanceId }) => InstanceId === form.get("InstanceId")),
    )
    if (action.endsWith(":CreateAutoScalingGroup")) {
      if (group) return errorReply(call, "AlreadyExists", "AutoScalingGroup by this name already exists")
      if (this.launchFailure !== undefined) {
        this.#unfulfilled.set(name, { region, size: Number(form.get("DesiredCapacity")) })
        for (const key of ["MinSize", "DesiredCapacity"]) form.set(key, "0")
      }
    } else if (/:(Update|Delete|TerminateInstanceIn)AutoScalingGroup$/.test(action) && !group)
      return errorReply(call, "ValidationError", "AutoScalingGroup name or instance ID not found")
    if (form.get("ShouldDecrementDesiredCapacity") === "true" && group?.DesiredCapacity === group?.MinSize)
      throw new Error("terminating the instance without replacement would violate the group's minimum size")
    const reply = await this.#forward(call)
    if (!action.endsWith(":PutScalingPolicy")) return reply
    // moto leaves the ARN out of this response.
    const { ScalingPolicies } = await autoScaling.describePolicies({
      PolicyNames: [form.get("PolicyName") ?? ""],
    })
    return resultReply(call, `<PolicyARN>${ScalingPolicies?.[0]?.PolicyARN}</PolicyARN>`)
  }

  async #forward({ headers, body, form, isJson }: Call): Promise<Reply> {
    const sent = isJson ? body : String(new URLSearchParams([...form].filter(([key]) => key !== "NextToken")))
    const signal = AbortSignal.timeout(motoTimeoutMs)
    const response = await fetch(this.moto.url, { method: "POST", headers, body: sent, signal })
    const text = await response.text()
    if (response.status >= 500) throw new Error(`moto failed: ${text.slice(0, 200)}`)
    return { status: response.status, body: text }
  }

  /** AWS lists the alarms that trigger each policy. */
  async #withAlarms(region: string, body: string): Promise<string> {
    const { MetricAlarms = [] } = await this.moto.clients(region).cloudWatch.describeAlarms({})
    return body.replace(/<PolicyARN>(.*?)<\/PolicyARN>/g, (element, arn: string) => {
      const alarms = MetricAlarms.filter(({ AlarmActions }) => AlarmActions?.includes(arn))
      return `${element}<Alarms>${alarms.map(({ AlarmName }) => `<member><AlarmName>${AlarmName}</AlarmName></member>`).join("")}</Alarms>`
    })
  }

  #corrected(action: string, body: string): string {
    if (action === "ec2:DescribeInstances")
      return body.replace(/<stateReason>.*?<instanceId>(.*?)<\/instanceId>/gs, (item, id: string) =>
        this.fleet.shutDown.has(id)
          ? item.replaceAll("UserInitiatedShutdown", "InstanceInitiatedShutdown")
          : item,
      )
    if (action !== "autoscaling:DescribeAutoScalingGroups") return body
    return body.replace(
      /(<AutoScalingGroupName>(.*?)<\/AutoScalingGroupName>.*?<DesiredCapacity>)(\d+)/gs,
      (_, start: string, name: string, size: string) =>
        `${start}${this.#unfulfilled.get(name)?.size ?? size}`,
    )
  }

  #targetHealth(call: Call): Reply {
    const arn = call.form.get("TargetGroupArn") ?? ""
    const balancer = this.#balancers.find(({ weights }) => weights.has(arn))
    const targets = [...this.fleet.machines.values()].filter(({ targetGroup }) => targetGroup === arn)
    const members = targets.map(({ id, health, zone }) => {
      const reason = health === "unhealthy" ? "<Description>Health checks failed</Description>" : ""
      const unused = balancer ? "Its zone is not enabled" : "No rule names its target group"
      const state = balancer?.zones.includes(zone)
        ? `<State>${health}</State>${reason}`
        : `<State>unused</State><Reason>Target.NotInUse</Reason><Description>${unused}</Description>`
      return `<member><Target><Id>${id}</Id></Target><TargetHealth>${state}</TargetHealth></member>`
    })
    return resultReply(call, `<TargetHealthDescriptions>${members.join("")}</TargetHealthDescriptions>`)
  }
}
