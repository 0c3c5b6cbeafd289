import { join } from "node:path"
import { sleep } from "../../src/testing/wait.ts"
import { Cluster } from "../../test/support/cluster.ts"

/** `window`: the length of its analysis. `flaw`: that of its second release, as service/server.js knows it. */
export type App = { readonly name: string; readonly window: string; readonly flaw: string }

/** Has two releases before the limit begins, and is rolled back by an operator. */
export const shop: App = { name: "shop", window: "10s", flaw: "none" }
export const good: App = { name: "good", window: "1m", flaw: "none" }
export const bad: readonly App[] = [
  ...["errors", "slow", "log-errors"].map((flaw) => ({ name: flaw, window: "1m", flaw })),
  { name: "leak", window: "150s", flaw: "leak" },
]
/** Their canaries are analyzed throughout the limit. */
export const bystanders: readonly App[] = Array.from({ length: 14 }, (_, index) => ({
  name: `app${index + 1}`,
  window: "30m",
  flaw: "none",
}))
export const apps: readonly App[] = [shop, good, ...bad, ...bystanders]

const service = join(import.meta.dirname, "service")

/** One server with twenty applications of two instances each. */
export class Fleet {
  readonly cluster: Cluster

  private constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  static async open(program: string | undefined): Promise<Fleet> {
    return new Fleet(await Cluster.open(apps.length, () => "", { app: service, program }))
  }

  async deploy(): Promise<void> {
    const { cluster } = this
    cluster.serve()
    for (const app of apps) {
      const region = {
        name: "production",
        listen: this.portOf(app),
        size: 2,
        bake: "0s",
        compare: { for: app.window },
      }
      const file = { version: 1, app: app.name, start: "node server.js", regions: [region] }
      const repository = cluster.repositoryOf(app.name, service, JSON.stringify(file))
      cluster.commit("one", "none", {}, repository)
      await cluster.add(cluster.plane, app.name, repository)
    }
    await this.awaitPhase(apps, 1, "succeeded")
    this.release(shop)
    await this.awaitPhase([shop], 2, "succeeded")
  }

  release({ name, flaw }: App): void {
    this.cluster.commit("two", flaw, {}, join(this.cluster.dir, name))
  }

  portOf(app: App): number {
    return this.cluster.ports[apps.indexOf(app) + 1] ?? 0
  }

  async phaseOf({ name }: App, rollout: number): Promise<string> {
    const found = (await this.cluster.plane.app(name)).rollouts.find(({ number }) => number === rollout)
    return found?.word === "Halted" ? "halted" : (found?.phase ?? "none")
  }

  async awaitPhase(all: readonly App[], rollout: number, phase: string): Promise<void> {
    for (const app of all)
      if ((await secondsUntil(async () => (await this.phaseOf(app, rollout)) === phase, 300)) === null)
        throw new Error(`rollout ${rollout} of ${app.name} did not reach the phase ${phase}`)
  }

  async pids(): Promise<Readonly<Record<"controlPlane" | "agent" | "router", number>>> {
    const { pid: agent, router } = await this.cluster.agent.observe([], AbortSignal.timeout(60_000))
    const controlPlane = this.cluster.plane.pid
    if (!controlPlane || !agent || !router?.pid) throw new Error("a process of the server is not running")
    return { controlPlane, agent, router: router.pid }
  }
}

/** Polls slowly, so as not to add load. Null if the limit passes first. */
export async function secondsUntil(
  check: () => Promise<boolean>,
  limitSeconds: number,
): Promise<number | null> {
  const startedAt = performance.now()
  const elapsed = (): number => Math.round((performance.now() - startedAt) / 100) / 10
  for (; elapsed() < limitSeconds; await sleep(500)) if (await check().catch(() => false)) return elapsed()
  return null
}
