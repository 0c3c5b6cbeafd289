import { appendFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { AppView, RolloutSummary } from "../../src/api/contract/views.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { Traffic } from "../../src/tools/demo/traffic.ts"
import { Visitors } from "../../src/tools/demo/visitors.ts"
import { Cluster, git } from "../support/cluster.ts"

const source = "test/dashboard/app"
const requests = ["GET /", "GET /products/42", "GET /api/cart", "POST /api/checkout"]

const pipeline = (app: string, rest: string): string => `version: 1
app: ${app}
build: { command: node --check checkout.js }
start: node server.js
test: echo smoke test passed
run: { health: { path: /healthz, every: 300ms, healthy: 1 }, drain: 1s }
lock: { preventiveAction: true }
${rest}
`

const sendRequests = (url: string): NodeJS.Timeout =>
  setInterval(() => {
    for (const request of requests) {
      const [method = "", path] = request.split(" ")
      fetch(url + path, { method })
        .then((response) => response.text())
        .catch(() => undefined)
    }
  }, 80)

/** A real installation with a shop under load, for the dashboard's browser tests and screenshots. */
export class Scenario {
  readonly cluster: Cluster
  #load: NodeJS.Timeout | undefined

  private constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  static async open(stepSeconds: number): Promise<Scenario> {
    const shop = ([staging, production]: readonly number[]): string =>
      pipeline(
        "shop",
        `regions:
  - { name: staging, listen: ${staging} }
  - { name: production, listen: ${production}, size: 2, gate: button, canary: [25%, 50%, 100%], bake: 2s,
      compare: { for: ${stepSeconds}s, warmup: 0s, minSamples: 30, extensions: 20, undecided: { harm: 300/min } } }`,
      )
    const cluster = await Cluster.open(6, shop, { app: source })
    cluster.serve()
    await cluster.until("the server", () => cluster.call("GET", "/healthz"), slowMinute)
    return new Scenario(cluster)
  }

  get shopUrl(): string {
    return `http://127.0.0.1:${this.cluster.ports[2]}`
  }

  /** Deploys the first release, starts the load, and returns the commit. */
  async launch(): Promise<string> {
    const commit = this.commit("Launch the storefront")
    await this.cluster.add(this.cluster.plane, "shop")
    await this.approve(commit)
    await this.rollout(commit, "succeeded")
    this.#load = sendRequests(this.shopUrl)
    return commit
  }

  /** Adds the application `billing`, and returns a rollout that is paused because a metric has no data. */
  async withoutData(): Promise<RolloutSummary> {
    const { cluster } = this
    const regions = `regions:\n  - { name: production, listen: ${cluster.ports[3]}, bake: 0s, compare: { for: 3s, warmup: 0s } }`
    const repository = cluster.repositoryOf("billing", source, pipeline("billing", regions))
    const first = this.commit("Send invoices", {}, repository)
    await cluster.add(cluster.plane, "billing", repository)
    await this.rollout(first, "succeeded", "billing")
    const metrics =
      "metrics: { sources: { app: { type: scrape, every: 1s } }, list: { queue_depth: { source: app, query: queue_depth } } }"
    const files = { "immunity.yaml": pipeline("billing", `${regions.replace("3s", "5m")}\n${metrics}`) }
    return this.rollout(this.commit("Monitor the invoice queue", files, repository), "holding", "billing")
  }

  /** Adds the demo's shop as `lamps`, and returns a rollout that is halted because its Buy button does nothing. */
  async withDeadButton(): Promise<RolloutSummary> {
    const { cluster } = this
    const regions = `regions:\n  - { name: production, listen: ${cluster.ports[4]}, bake: 0s, compare: { for: 1m, warmup: 0s } }`
    const file = pipeline("lamps", regions).replace("checkout.js", "server.js")
    const repository = cluster.repositoryOf("lamps", "examples/papi", file)
    const first = this.commit("Sell lamps", {}, repository)
    await cluster.add(cluster.plane, "lamps", repository)
    await this.rollout(first, "succeeded", "lamps")
    const traffic = new Traffic()
    const visitors = new Visitors(traffic)
    visitors.start(`127.0.0.1:${cluster.ports[4]}`, 20)
    try {
      const files = { "papi.json": '{ "flaw": "button", "speed": 4 }\n' }
      return await this.rollout(
        this.commit("Rename the cart's fields", files, repository),
        "holding",
        "lamps",
      )
    } finally {
      await visitors.stop()
      await traffic.stop()
    }
  }

  /** Adds the application `notes`, and returns a rollout that its migration trial has halted in the queue. */
  async withDestructiveMigration(): Promise<RolloutSummary> {
    const { cluster } = this
    const rest = `release: { run: node migrate.js, copy: true }\nregions:\n  - { name: production, listen: ${cluster.ports[5]}, bake: 0s }`
    const file = pipeline("notes", rest).replace("drain: 1s", "drain: 1s, data: [data]")
    const repository = cluster.repositoryOf("notes", source, file)
    const migrate = (subject: string, sql: string): string => {
      const script = `import { DatabaseSync } from "node:sqlite"\nnew DatabaseSync("data/app.db").exec("${sql}")\n`
      return this.commit(subject, { "migrate.js": script }, repository)
    }
    const first = migrate(
      "Keep notes",
      "CREATE TABLE notes (id INTEGER PRIMARY KEY, body TEXT); INSERT INTO notes (body) VALUES ('a'), ('b')",
    )
    await cluster.add(cluster.plane, "notes", repository)
    await this.rollout(first, "succeeded", "notes")
    migrate("Clear drafts", "UPDATE notes SET body = NULL")
    return this.until("the halt", ({ rollouts }) => rollouts.find(({ tone }) => tone === "bad"), "notes")
  }

  /** Adds the application `cart`, and returns a rollout whose rollback is proposed to an operator. */
  async withProposedRollback(): Promise<RolloutSummary> {
    const { cluster } = this
    const rest = `autonomy: { rollback: manual }\nregions:\n  - { name: production, listen: ${cluster.ports[6]}, bake: 0s, compare: { for: 1m, warmup: 0s } }`
    const repository = cluster.repositoryOf("cart", source, pipeline("cart", rest))
    const first = this.commit("Open the cart", {}, repository)
    await cluster.add(cluster.plane, "cart", repository)
    await this.rollout(first, "succeeded", "cart")
    const load = sendRequests(`http://127.0.0.1:${cluster.ports[6]}`)
    try {
      return await this.rollout(this.breakCheckout(repository), "holding", "cart")
    } finally {
      clearInterval(load)
    }
  }

  commit(
    subject: string,
    files: Readonly<Record<string, string>> = {},
    repository = this.cluster.repository,
  ): string {
    appendFileSync(join(repository, "CHANGELOG.md"), `- ${subject}\n`)
    for (const [name, text] of Object.entries(files)) writeFileSync(join(repository, name), text)
    git(repository, "add", "--all")
    git(repository, "-c", "user.name=demo", "-c", "user.email=demo@example.com", "commit", "-qm", subject)
    return git(repository, "rev-parse", "--short=7", "HEAD").trim()
  }

  breakCheckout(repository = this.cluster.repository): string {
    return this.commit(
      "Apply coupons at checkout",
      {
        "checkout.js": "export const total = (cart) => 40 - cart.coupon.discount\n",
      },
      repository,
    )
  }

  async breakBuild(): Promise<string> {
    const commit = this.commit("Show a coupon banner", {
      "checkout.js": "export const banner = <img src=x onerror=alert(1)>\n",
    })
    await this.until("the failed build", ({ commits }) => commits[0]?.state === "failed")
    return commit
  }

  async approve(commit: string): Promise<void> {
    const { number } = await this.rollout(commit, "queued")
    await this.cluster.call("POST", `/v1/apps/shop/rollouts/${number}/approve`, {
      reason: "staging looks good",
    })
  }

  /** Waits until a commit is in this phase in production. */
  rollout(commit: string, phase: string, app = "shop"): Promise<RolloutSummary> {
    const matches = (one: RolloutSummary): boolean =>
      one.commit === commit && one.region === "production" && one.phase === phase
    return this.until(`${commit} to be ${phase}`, ({ rollouts }) => rollouts.find(matches), app)
  }

  until<T>(what: string, find: (view: AppView) => T | false | undefined, app = "shop"): Promise<T> {
    return this.cluster.until(
      what,
      async () => find(await this.cluster.plane.app(app)) || undefined,
      3 * slowMinute,
    )
  }

  stopLoad(): void {
    clearInterval(this.#load)
  }

  async close(): Promise<void> {
    this.stopLoad()
    await this.cluster.close()
  }
}
