import { mkdtempSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { RequestLaunchTemplateData } from "@aws-sdk/client-ec2"
import type { Action } from "@aws-sdk/client-elastic-load-balancing-v2"
import type { RouteSpec } from "../../src/core/state/effects.ts"
import { type AwsSettings, machineImagesFile } from "../../src/ports/aws-settings.ts"
import type { GroupRequest, Groups } from "../../src/ports/compute.ts"
import type { RouterConnection } from "../../src/ports/router.ts"
import { awsProviders } from "../../src/providers/aws/index.ts"
import { tagList } from "../../src/providers/aws/names.ts"
import { systemClock } from "../../src/providers/clock/system.ts"
import type { Emulator, Site } from "./emulator/emulator.ts"
import { awsEnvironment } from "./emulator/moto.ts"
import { writeImage } from "./shop.ts"

export const region = "eu-west-1"

export const cognitoAction: Action = {
  Type: "authenticate-cognito",
  Order: 1,
  AuthenticateCognitoConfig: {
    UserPoolArn: `arn:aws:cognito-idp:${region}:123456789012:userpool/eu-west-1_shop`,
    UserPoolClientId: "shop",
    UserPoolDomain: "shop",
  },
}

export const unavailableAction: Action = {
  Type: "fixed-response",
  Order: 2,
  FixedResponseConfig: { StatusCode: "503", ContentType: "text/plain" },
}

export type Providers = {
  readonly warnings: () => readonly string[]
  readonly groups: Groups
  readonly router: RouterConnection
}

/** The providers in the test's own process, for one site of the route `papi/prod`. */
export class ProviderBench {
  readonly site: Site
  readonly #emulator: Emulator
  readonly #dir: string
  readonly #artifacts = new Map<string, string>()
  readonly #routers: RouterConnection[] = []
  #generation = 0

  constructor(emulator: Emulator, site: Site, dir: string) {
    this.site = site
    this.#emulator = emulator
    this.#dir = dir
  }

  /** Providers without any local state. */
  open(owner = "test"): Providers {
    Object.assign(process.env, awsEnvironment(this.#emulator.url))
    const { compute, router } = awsProviders({
      owner,
      regions: [region],
      pollInterval: 300,
      clock: systemClock,
      dir: mkdtempSync(join(this.#dir, "router-")),
      artifactAt: async (digest) => this.#artifacts.get(digest) ?? "",
    })
    if (!compute.groups) throw new Error("the provider manages no groups")
    this.#routers.push(router)
    return { groups: compute.groups, router, warnings: () => compute.warnings?.() ?? [] }
  }

  platform(settings: Partial<AwsSettings> = {}): { readonly aws: AwsSettings } {
    const defaults = {
      region,
      launchTemplateVersion: "$Default",
      metricsDelay: 0,
      startTimeout: 60_000,
      tags: {},
    }
    return { aws: { ...defaults, ...this.site.aws, ...settings } }
  }

  /** A group of one instance for the pool `r<number>`, with a new image that responds with that name. */
  async request(number: number, changes: Partial<GroupRequest> = {}): Promise<GroupRequest> {
    const pool = `r${number}`
    const folder = writeImage(mkdtempSync(join(this.#dir, "image-")), pool)
    writeFileSync(
      join(folder, machineImagesFile),
      JSON.stringify({ [region]: await this.#emulator.createImage(region, folder) }),
    )
    const digest = `sha256:${String(number).padStart(64, "0")}` as const
    this.#artifacts.set(digest, folder)
    const health = { path: "/healthz", every: 1_000, timeout: 10_000, healthy: 1, unhealthy: 30 }
    return {
      id: `papi-prod-${pool}-${number}`,
      server: "local",
      region: "prod",
      release: "a".repeat(40),
      digest,
      run: { start: "node server.cjs", health, drain: 1_000, env: {}, keep: 1 },
      serves: { route: "papi/prod", pool },
      revision: 1,
      size: 1,
      min: 1,
      without: [],
      reason: "a test",
      platform: this.platform(),
      ...changes,
    }
  }

  fence(): { readonly app: string; readonly epoch: number; readonly generation: number } {
    return { app: "papi", epoch: 1, generation: ++this.#generation }
  }

  /** `weights`: by pool number. */
  route(weights: Readonly<Record<number, number>>, settings: Partial<AwsSettings> = {}): RouteSpec {
    return {
      route: "papi/prod",
      listen: "127.0.0.1:0",
      hosts: ["papi.example.com"],
      salt: "",
      sticky: { by: "none" },
      platform: this.platform(settings),
      stable: undefined,
      mirror: undefined,
      pools: Object.entries(weights).map(([n, weight]) => ({
        pool: `r${n}`,
        group: `papi-prod-r${n}-${n}`,
        weight,
        instances: [],
      })),
    }
  }

  /** Replaces the rule's actions, as an operator would. */
  async setActions(Actions: Action[]): Promise<void> {
    const { elb } = this.#emulator.moto.clients(region)
    await this.#emulator.change(region, () => elb.modifyRule({ RuleArn: this.site.aws.rule, Actions }))
  }

  /** Creates a target group of the user, and forwards the rule to it. Returns its ARN. */
  async forwardToLegacy(attributes: Readonly<Record<string, string>> = {}): Promise<string> {
    const { elb } = this.#emulator.moto.clients(region)
    const Name = `legacy-${this.site.aws.launchTemplate}`
    const created = await elb.createTargetGroup({ Name, Protocol: "HTTP", Port: 80, VpcId: this.site.vpc })
    const TargetGroupArn = created.TargetGroups?.[0]?.TargetGroupArn ?? ""
    await this.setAttributes(TargetGroupArn, attributes)
    await this.setActions([{ Type: "forward", TargetGroupArn }])
    return TargetGroupArn
  }

  async setAttributes(TargetGroupArn: string, attributes: Readonly<Record<string, string>>): Promise<void> {
    const Attributes = tagList({ "stickiness.enabled": "false", ...attributes })
    await this.#emulator.moto.clients(region).elb.modifyTargetGroupAttributes({ TargetGroupArn, Attributes })
  }

  /** Adds a version to the user's launch template, and returns the setting that pins it. */
  async addTemplateVersion(
    data: RequestLaunchTemplateData,
  ): Promise<Pick<AwsSettings, "launchTemplateVersion">> {
    const { LaunchTemplateVersion } = await this.#emulator.moto
      .clients(region)
      .ec2.createLaunchTemplateVersion({
        LaunchTemplateName: this.site.aws.launchTemplate,
        LaunchTemplateData: { InstanceType: "t3.micro", ...data },
      })
    return { launchTemplateVersion: String(LaunchTemplateVersion?.VersionNumber) }
  }

  /** Creates a subnet in a zone that the load balancer does not serve. */
  async addUnservedSubnet(): Promise<string> {
    const { Subnet } = await this.#emulator.moto.clients(region).ec2.createSubnet({
      VpcId: this.site.vpc,
      CidrBlock: `${this.site.network}.9.0/24`,
      AvailabilityZone: `${region}c`,
    })
    return Subnet?.SubnetId ?? ""
  }

  async close(): Promise<void> {
    await Promise.all(this.#routers.map((router) => router.close()))
  }
}
