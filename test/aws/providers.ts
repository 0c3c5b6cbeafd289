import { mkdtempSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { RouteSpec } from "../../src/core/state/effects.ts"
import { type AwsSettings, machineImagesFile } from "../../src/ports/aws-settings.ts"
import type { GroupRequest, Groups } from "../../src/ports/compute.ts"
import type { RouterConnection } from "../../src/ports/router.ts"
import { awsProviders } from "../../src/providers/aws/index.ts"
import { systemClock } from "../../src/providers/clock/system.ts"
import type { Emulator, Site } from "./emulator/emulator.ts"
import { awsEnvironment } from "./emulator/moto.ts"
import { writeImage } from "./shop.ts"

export const region = "eu-west-1"

export type Providers = { readonly groups: Groups; readonly router: RouterConnection }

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
    return { groups: compute.groups, router }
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

  async close(): Promise<void> {
    await Promise.all(this.#routers.map((router) => router.close()))
  }
}
