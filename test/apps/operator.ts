import { doesNotMatch, match, ok, rejects } from "node:assert/strict"
import { until } from "../../src/testing/wait.ts"
import type { Database } from "./database.ts"
import type { Expected, Framework } from "./frameworks/framework.ts"
import { type Machine, powerOff, serve } from "./machine.ts"
import type { Project } from "./project.ts"
import { request } from "./traffic.ts"

export type Setup = {
  readonly framework: Framework
  readonly project: Project
  readonly machine: Machine
  readonly database: Database | undefined
}

/** Contains characters that a shell or a careless .env parser would change. */
const secretOf = (generation: number): string => `key ${generation}#a=b&(c)!*`

/** Operates an application through the CLI. Each method returns a summary or throws. */
export class Operator {
  /** The version and secret that production must have after the last operation. */
  expected: Expected = { version: "v1", secret: secretOf(1) }
  readonly #setup: Setup
  #firstCommit = ""
  #secondCommit = ""

  constructor(setup: Setup) {
    this.#setup = setup
  }

  async firstRelease(window: string | undefined): Promise<string> {
    const { framework, project, machine, database } = this.#setup
    await framework.generate(project, machine)
    project.append(".gitignore", "\n.env\n.env.sandbox\n")
    match(await project.init(window), /This file works/)
    doesNotMatch(project.read("immunity.yaml"), /One instance at a time/)
    // The first build needs the configuration, so immunity.yaml is committed last.
    await project.immunity("app", "add", ".")
    await this.#importSecrets(1)
    if (database) {
      project.write({ ".env.sandbox": `DATABASE_URL=${await database.grant("sandbox", 1)}\n` })
      await this.#command("config import", ".env.sandbox", "--region", "sandbox")
    }
    this.#firstCommit = project.commit("Add immunity.yaml")
    return project.expectOutcome(this.#firstCommit, "succeeded")
  }

  async goodRelease(): Promise<string> {
    const { framework, project } = this.#setup
    await framework.upgrade(project)
    this.#secondCommit = project.commit("Add priorities")
    this.expected = { ...this.expected, version: "v2" }
    return project.expectOutcome(this.#secondCommit, "succeeded")
  }

  async badRelease(): Promise<string> {
    const { framework, project, machine } = this.#setup
    framework.addBug(project)
    const { summary } = await project.follow(project.commit("Add a bug"))
    match(summary.phase, /rolled-back|failed/, summary.sentence)
    // The error rate and the failing endpoint race to a verdict, and either may be the reason.
    const reason = framework.storage === "static" ? /reading 'open'/ : /error|fail|returned 5\d\d/i
    match(summary.sentence, reason)
    if ((await machine.cluster.plane.app(project.name)).locks.length > 0) await this.#command("lock release")
    return summary.sentence
  }

  async rotateSecret(): Promise<string> {
    const { framework, project, database } = this.#setup
    await this.#importSecrets(2)
    let release = `${this.#secondCommit}.c${database ? 3 : 2}`
    if (framework.storage === "static") {
      project.git("revert", "--no-commit", "HEAD")
      release = project.commit("Fix the bug and build with the new key")
    }
    const outcome = await project.expectOutcome(release, "succeeded")
    await database?.revoke("production", 1)
    this.expected = { ...this.expected, secret: secretOf(2) }
    return outcome
  }

  async scale(web: number, workers: number): Promise<string> {
    const { framework, project } = this.#setup
    const output = await this.#command(
      "scale",
      `web=${web}`,
      ...(framework.hasWorker ? [`worker=${workers}`] : []),
    )
    await until("the new number of instances", async () => {
      const running = (await project.instances()).filter(
        ({ region, kept }) => region === "production" && !kept,
      )
      const servers = running.filter((instance) => instance.process === undefined)
      if (servers.length !== web || running.length !== web + (framework.hasWorker ? workers : 0)) return false
      return Promise.all(servers.map(({ address }) => request(`http://${address}${framework.paths[0]}`)))
    })
    return lastLine(output)
  }

  async rollBack(): Promise<string> {
    const { framework, project } = this.#setup
    ok(
      !(await project.instances()).some(({ commit }) => commit.startsWith(this.#firstCommit)),
      "the first release is still running",
    )
    const output = await this.#command("rollback", "--to", this.#firstCommit, "--keep-config")
    this.expected = { version: "v1", secret: secretOf(framework.storage === "static" ? 1 : 2) }
    return lastLine(output)
  }

  async reboot(): Promise<string> {
    const { framework, project, machine, database } = this.#setup
    const urls = (await project.instances()).flatMap(({ address }) => (address ? [`http://${address}`] : []))
    await Promise.all([powerOff(machine), database?.server.kill()])
    for (const url of [project.url, ...urls])
      await rejects(request(url), /fetch failed|timeout/, `${url} survived`)
    await database?.server.start()
    const startedAt = performance.now()
    await serve(machine.cluster)
    await until("production to respond", () => request(`${project.url}${framework.paths[0]}`))
    const seconds = (performance.now() - startedAt) / 1_000
    await until("all instances", async () =>
      (await machine.cluster.plane.app(project.name)).regions.every(({ ready, size }) => ready === size),
    )
    return `Production responded ${seconds.toFixed(1)}s after immunity serve.`
  }

  async #importSecrets(generation: number): Promise<void> {
    const { framework, project, database } = this.#setup
    const url = database ? `DATABASE_URL=${await database.grant("production", generation)}\n` : ""
    project.write({ ".env": `# Production\nexport ${framework.secretKey}='${secretOf(generation)}'\n${url}` })
    await this.#command("config import", ".env")
  }

  #command(name: string, ...args: readonly string[]): Promise<string> {
    const { project } = this.#setup
    return project.immunity(...name.split(" "), project.name, ...args, "--reason", "acceptance test", "--yes")
  }
}

const lastLine = (output: string): string => output.trim().split("\n").at(-1) ?? ""
