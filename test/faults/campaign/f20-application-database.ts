import { once } from "node:events"
import { createServer } from "node:http"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import { sleep, until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { pipelineFile } from "../../../src/tools/init/pipeline-file.ts"
import { Users } from "../../hosts/users.ts"
import { Cluster } from "../../support/cluster.ts"
import { PostgresServer, postgresBin } from "../../support/postgres.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { noPostgres } from "./support/shared.ts"

/** `flaw`: its behaviour without a database; see database-app/server.js. */
type App = { readonly name: string; readonly flaw: string; readonly isRollingOut: boolean }
type Notification = { readonly app: string; readonly text: string }

const apps: readonly App[] = ["fails-requests", "fails-checks", "never-reconnects", "exits"].flatMap(
  (flaw) => [
    { name: flaw, flaw, isRollingOut: false },
    { name: `${flaw}-rollout`, flaw, isRollingOut: true },
  ],
)
const source = join(import.meta.dirname, "database-app")
const minute = 60_000
/** An application has up to seven instances, and none should start more often than once a minute. */
const maxStarts = 60

/**
 * F20: the database of eight applications is gone for ten minutes, in the watch of a release or during its rollout.
 * Each has the file that `init` writes. It sends two notifications at most, and recovers without an operator.
 */
async function stopDatabase(findings: Findings, scale: Scale): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const [databasePort = 0, webhookPort = 0] = await freePorts(2)
  const database = new PostgresServer(postgresBin ?? "", { host: "127.0.0.1", port: databasePort })
  cleanup.defer(() => database.close())
  await database.start()
  const notifications: Notification[] = []
  const receiver = createServer(async (request, response) => {
    notifications.push((await json(request)) as Notification)
    response.end()
  })
  await once(cleanup.use(receiver).listen(webhookPort, "127.0.0.1"), "listening")
  const cluster = await Cluster.open(2 * apps.length, () => "", { app: source })
  cleanup.defer(async () => {
    findings.leaks += (await cluster.close()).length
  })
  const services = apps.map((app, index) => new Service(cluster, app, index))
  cleanup.defer(async () => {
    await Promise.all(services.map(({ users }) => users?.stop()))
  })
  cluster.serve()
  await Promise.all(services.map((service) => service.deploy(databasePort, webhookPort)))
  await Promise.all(services.map((service) => service.admitUsers()))

  scale.log("the database stops")
  notifications.length = 0
  const stoppedAt = Date.now()
  await database.kill()
  await sleep((scale.quick ? 3 : 10) * minute)
  await database.start()
  const returnedAt = Date.now()
  const recoveries = await Promise.all(services.map((service) => service.recovery()))
  // Late alerts and the ends of the rollouts.
  await sleep(returnedAt + 10 * minute - Date.now())

  for (const [index, service] of services.entries()) {
    const { name } = service.app
    const sent = notifications.filter(({ app }) => app === name).map(({ text }) => text)
    const starts = await service.startsBetween(stoppedAt, returnedAt)
    const { word, sentence } = await cluster.plane.app(name)
    findings.runs += 1
    findings.recoveries.push(recoveries[index] ?? 0)
    findings.figures[name] = { starts, recoveryMs: recoveries[index], notifications: sent }
    findings.expect(sent.length === 2, `${name} sent ${sent.length} notifications`)
    findings.expect(starts <= maxStarts, `${name} started ${starts} instances during the outage`)
    findings.expect(word === "Healthy", `${name} is not healthy at the end: ${sentence}`)
  }
}

class Service {
  readonly app: App
  users: Users | undefined
  readonly #cluster: Cluster
  readonly #ports: readonly [sandbox: number, production: number]

  constructor(cluster: Cluster, app: App, index: number) {
    this.app = app
    this.#cluster = cluster
    this.#ports = [cluster.ports[2 * index + 1] ?? 0, cluster.ports[2 * index + 2] ?? 0]
  }

  /** Deploys two releases, so that the first one is kept. */
  async deploy(databasePort: number, webhookPort: number): Promise<void> {
    const { name } = this.app
    const file = pipelineFile({
      app: name,
      start: "node server.js",
      env: { PGPORT: String(databasePort) },
      health: undefined,
      test: undefined,
      keepFor: "1h",
      ports: this.#ports,
    })
    const notify = `notify: [{ webhook: "http://127.0.0.1:${webhookPort}/" }]\n`
    const repository = this.#cluster.repositoryOf(name, source, file + notify)
    this.#commit("first")
    await this.#cluster.add(this.#cluster.plane, name, repository)
    await this.#awaitPhase(2, "succeeded")
    this.#commit("second")
    await this.#awaitPhase(4, "succeeded")
  }

  async admitUsers(): Promise<void> {
    this.users = new Users(this.#ports[1], 2)
    await sleep(minute)
    if (!this.app.isRollingOut) return
    this.#commit("third")
    await this.#awaitPhase(6, "shifting")
    await sleep(20_000)
  }

  /** The time until production serves again. */
  async recovery(): Promise<number> {
    const since = Date.now()
    const succeeds = async (): Promise<boolean> => (await fetch(`http://127.0.0.1:${this.#ports[1]}/`)).ok
    await until(
      `${this.app.name} to serve`,
      async () => (await Promise.all(Array.from({ length: 10 }, succeeds))).every(Boolean) || sleep(1_000),
      15 * minute,
    )
    return Date.now() - since
  }

  async startsBetween(from: number, to: number): Promise<number> {
    const timeline = await this.#cluster.plane.timeline(this.app.name)
    return timeline.filter(({ type, at }) => type === "instance-requested" && from <= at && at < to).length
  }

  #commit(subject: string): void {
    this.#cluster.commit(subject, this.app.flaw, {}, join(this.#cluster.dir, this.app.name))
  }

  async #awaitPhase(rollout: number, wanted: string): Promise<void> {
    await until(
      `rollout ${rollout} of ${this.app.name} to reach the phase ${wanted}`,
      async () => {
        await sleep(1_000)
        const { rollouts } = await this.#cluster.plane.app(this.app.name)
        return rollouts.some(({ number, phase }) => number === rollout && phase === wanted)
      },
      10 * minute,
    )
  }
}

export const f20: Fault = {
  id: "F20",
  title: "the database of the applications is gone for ten minutes",
  missing: noPostgres,
  run: stopDatabase,
}
