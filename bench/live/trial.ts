import { Readable, Writable } from "node:stream"
import type { RolloutView } from "../../src/api/contract/views.ts"
import { runStream } from "../../src/tools/judge-stream/run-stream.ts"
import type { Cluster } from "../../test/support/cluster.ts"
import type { Case } from "./cases.ts"
import { usual } from "./cases.ts"
import { leastRequests } from "./least-requests.ts"
import { Users } from "./users.ts"

export type Row = {
  readonly case: string
  readonly rate: number
  readonly good: boolean
  /** The phase in which the rollout ended, or where it still was when the benchmark gave up. */
  readonly outcome: string
  /** From the canary's first share to the decision. */
  readonly seconds: number
  /** The canary's requests until the end of the rollout. */
  readonly canaryRequests: number
  /** The fewest with which any test could accuse; undefined where that is unknown. */
  readonly leastRequests?: number | undefined
  /** Requests that the commit made worse. */
  readonly hurt: number
  /** The judge program's decision on the same measurements, and the seconds until then. */
  readonly stream: string
  readonly because: string
}

/** Longer than every window with its extensions, and the bake. */
const patience = 45 * 60_000

const ended = ["succeeded", "rolled-back", "not-proven", "failed", "rollback-failed", "cancelled"]

/** One application of its own, whose first release serves. */
export class Trial {
  readonly of: Case
  readonly app: string
  readonly #cluster: Cluster
  readonly #repository: string
  readonly #port: number
  #users: Users

  constructor(cluster: Cluster, of: Case, number: number, port: number, window?: string) {
    this.of = of
    this.app = `case${number}`
    this.#cluster = cluster
    this.#port = port
    const times = window === undefined ? "" : `, compare: { for: ${window} }, bake: ${window}`
    const region = `  - { name: production, listen: ${port}, size: 2${times} }`
    const file = `version: 1\napp: ${this.app}\nstart: node server.js\nregions:\n${region}\n${of.keys ?? ""}`
    this.#repository = cluster.repositoryOf(this.app, "bench/live/service", file)
    cluster.commit("first version", "none", this.#files(usual), this.#repository)
    // All first releases bake at once, so each gets few users.
    this.#users = new Users(port, Math.min(of.rate, 5))
  }

  #files(behaviour: Case["behaviour"]): Readonly<Record<string, string>> {
    return { "behaviour.json": `${JSON.stringify(behaviour)}\n` }
  }

  async prepare(): Promise<void> {
    await this.#cluster.add(this.#cluster.plane, this.app, this.#repository)
    await this.#cluster.until(`${this.app}'s first release`, () => this.#ended(1), patience)
  }

  /** Releases the commit of the case and waits for the end of its rollout. */
  async run(): Promise<Row> {
    const { name, rate, good, behaviour, onlyReadme } = this.of
    this.#users.leave()
    this.#users = new Users(this.#port, rate)
    // The judge learns the old release under the traffic of the comparison.
    await new Promise((resolve) => setTimeout(resolve, 20_000))
    const files: Readonly<Record<string, string>> = onlyReadme
      ? { "README.md": "# Shop\n" }
      : { ...this.#files(behaviour), CHANGES: name }
    this.#cluster.commit(name, "none", files, this.#repository)
    const view = await this.#cluster
      .until(`${this.app}: ${name}`, () => this.#ended(2), patience)
      .catch(() => this.#cluster.plane.rollout(2, this.app))
    this.#users.leave()
    const at = (type: string) => view.timeline.find((entry) => entry.type === type)?.at
    const from = at("step-reached") ?? Date.now()
    const until = at("abort-started") ?? at("rollout-succeeded") ?? Date.now()
    return {
      case: name,
      rate,
      good,
      outcome: view.summary.phase,
      seconds: Math.round((until - from) / 1_000),
      canaryRequests: view.harm.requests,
      leastRequests: good ? undefined : leastRequests(behaviour),
      hurt: this.#users.hurt,
      stream: await this.#again(),
      because: view.look?.decision.because ?? view.summary.sentence,
    }
  }

  async #ended(number: number): Promise<RolloutView | undefined> {
    const view = await this.#cluster.plane.rollout(number, this.app)
    return ended.includes(view.summary.phase) ? view : undefined
  }

  /** Runs the judge program on the recorded comparison of each stage. */
  async #again(): Promise<string> {
    for (const stage of ["shifting", "baking"]) {
      const path = `/v1/apps/${this.app}/rollouts/2/comparison?stage=${stage}`
      const lines = await this.#cluster.call<readonly { readonly from?: number }[]>("GET", path)
      const began = lines.find(({ from }) => from !== undefined)?.from ?? 0
      const found = (await judged(lines)).find(({ decision }) => decision === "rollback")
      if (found) return `rollback at ${Math.round((found.t - began) / 1_000)} s (${stage})`
    }
    return "no rollback"
  }
}

async function judged(
  lines: readonly unknown[],
): Promise<readonly { readonly t: number; readonly decision: string }[]> {
  const decisions: { t: number; decision: string }[] = []
  const output = new Writable({
    write(chunk, _, done) {
      decisions.push(JSON.parse(String(chunk)))
      done()
    },
  })
  await runStream(Readable.from(lines.map((line) => `${JSON.stringify(line)}\n`)), output)
  return decisions
}
