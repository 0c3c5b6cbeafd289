import { join } from "node:path"
import { sleep, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { processesOf, removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { kill } from "../../src/tools/demo/on-interruption.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import { installedPackage } from "../support/packed.ts"
import { Emulator, type Site } from "./emulator/emulator.ts"
import { awsEnvironment } from "./emulator/moto.ts"
import { Shop } from "./shop.ts"

/** The installed package with `--compute aws`, on an emulator of its own. */
export class Installation {
  readonly dir: string
  readonly emulator: Emulator
  readonly plane: ControlPlane

  private constructor(dir: string, emulator: Emulator, plane: ControlPlane) {
    this.dir = dir
    this.emulator = emulator
    this.plane = plane
  }

  static async start(regions: readonly string[]): Promise<Installation> {
    const dir = temporaryFolder("immunity-aws")
    const emulator = await Emulator.start(dir)
    const [port = 0] = await freePorts(1)
    const args = ["--compute", "aws", "--aws-regions", regions.join(), "--aws-poll", "1.5"]
    const plane = new ControlPlane({
      dir: join(dir, "server"),
      program: join(await installedPackage(dir), "bin/immunity"),
      port,
      args,
      env: awsEnvironment(emulator.url),
    })
    plane.stay()
    await until("the control plane", () => plane.call("GET", "/v1/apps"))
    return new Installation(dir, emulator, plane)
  }

  /** A repository with one region that is not analyzed. `own`: more keys of that region. */
  async createShop(
    region: string,
    app: string,
    pipeline: object,
    own: object = {},
  ): Promise<{ readonly site: Site; readonly shop: Shop }> {
    const site = await this.emulator.createSite(region, `${app}/production`)
    const unanalyzed = { strategy: "blue-green", compare: "none", bake: "0s" }
    const regions = [{ name: "production", host: `${app}.example.com`, aws: site.aws, ...unanalyzed, ...own }]
    return { site, shop: new Shop(this.emulator, join(this.dir, app), [site], { app, regions, ...pipeline }) }
  }

  /** Waits for a rollout to end, and returns how it ended. */
  outcome(app: string, commit: string, region: string): Promise<string> {
    return until(
      `${app} to finish ${commit.slice(0, 7)} in ${region}`,
      async () => {
        await sleep(500)
        const phase = await phaseOf(this.plane, commit, region, app)
        return ["succeeded", "rolled-back", "failed", "aborted"].includes(phase) && phase
      },
      480_000,
      async () =>
        `${JSON.stringify(await this.plane.app(app).catch(String)).slice(0, 3_000)}\n${this.plane.log.slice(-3_000)}`,
    )
  }

  /** The number of resources of each kind in an AWS Region, for one application. */
  async count(region: string, app: string): Promise<Readonly<Record<string, number>>> {
    const own = (await this.emulator.resources(region)).filter((name) => name.includes(app))
    const kinds = Map.groupBy(own, (name) => name.split(" ")[0] ?? "")
    return Object.fromEntries([...kinds].map(([kind, { length }]) => [kind, length]))
  }

  /** The emulator's complaints and the control plane's last warnings, for a failed test. */
  diagnosis(): string {
    const warnings = this.plane.log.split("\n").filter((line) => /"level":[45]0/.test(line))
    return [...this.emulator.violations, ...warnings.slice(-20)].join("\n")
  }

  /** Kills the control plane, the agent and the built-in router. The control plane is restarted. */
  kill(): void {
    for (const { pid } of processesOf(this.plane.options.dir)) kill(pid)
  }

  async close(): Promise<void> {
    await this.plane.end()
    this.kill()
    await this.emulator.close()
    removeFolder(this.dir)
  }
}
