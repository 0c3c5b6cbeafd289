import { ok } from "node:assert/strict"
import { execFile } from "node:child_process"
import { appendFileSync, chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { promisify } from "node:util"
import { parseDocument } from "yaml"
import type { InstanceView, RolloutView } from "../../src/api/contract/views.ts"
import { sleep } from "../../src/testing/wait.ts"
import { type Cluster, git } from "../support/cluster.ts"
import { progress } from "../support/steps.ts"

const rolloutTimeoutMs = 60 * 60_000

/** A repository, and the commands that its developer runs in it. */
export class Project {
  readonly name: string
  readonly folder: string
  readonly cluster: Cluster
  /** The URL of production; set by `init`. */
  url = ""
  /** The socket of the only container engine that its commands may use. */
  engine: string | undefined
  /** The PATH of its commands, which the trial run of `init` also builds with. */
  path = process.env.PATH
  /** It has no front page. */
  isApi = false
  readonly #isVerbose: boolean

  constructor(name: string, cluster: Cluster, isVerbose: boolean = false) {
    this.name = name
    this.cluster = cluster
    this.folder = join(cluster.dir, name)
    this.#isVerbose = isVerbose
    mkdirSync(this.folder)
  }

  /** Commits the project and runs `immunity init`, whose output it returns. A `window` shortens analysis and bake. */
  async init(window?: string): Promise<string> {
    this.git("init", "--quiet", "--initial-branch=main")
    this.commit("Create the project")
    // These suites check the stages that follow, which an exploration would keep their bad releases from reaching.
    const output = await this.immunity("init", "--no-explore", ...(this.isApi ? ["--api"] : []))
    const file = parseDocument(this.read("immunity.yaml"))
    if (this.#isVerbose) progress(this.read("immunity.yaml"))
    const production = (file.toJS() as { regions: unknown[] }).regions.length - 1
    this.url = `http://127.0.0.1:${file.getIn(["regions", production, "listen"])}`
    if (window !== undefined) {
      file.setIn(["regions", production, "compare"], { for: window })
      file.setIn(["regions", production, "bake"], window)
      this.write({ "immunity.yaml": file.toString() })
    }
    await this.immunity("validate")
    // A server reads a local repository only if its user owns it.
    const { uid, gid } = statSync(this.cluster.dir)
    for (const folder of [this.folder, join(this.folder, ".git")]) chownSync(folder, uid, gid)
    return output
  }

  read(name: string): string {
    return readFileSync(join(this.folder, name), "utf8")
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, name)), { recursive: true })
      writeFileSync(join(this.folder, name), text)
    }
  }

  append(name: string, text: string): void {
    appendFileSync(join(this.folder, name), text)
  }

  replace(name: string, from: string | RegExp, to: string): void {
    const text = this.read(name).replace(from, to)
    ok(text !== this.read(name), `${name} does not contain ${from}`)
    this.write({ [name]: text })
  }

  git(...args: readonly string[]): string {
    const settings = [`safe.directory=${this.folder}`, "user.name=Ana", "user.email=ana@example.com"]
    return git(this.folder, ...settings.flatMap((setting) => ["-c", setting]), ...args)
  }

  commit(subject: string): string {
    this.git("add", "--all")
    this.git("commit", "-qm", subject)
    return this.git("rev-parse", "--short=7", "HEAD").trim()
  }

  /** Follows a commit, or a release such as `7be2d4e.c3`, until it is live in production or is stopped. */
  async follow(release: string, onUpdate?: (view: RolloutView) => void): Promise<RolloutView> {
    const { plane } = this.cluster
    for (const deadline = performance.now() + rolloutTimeoutMs; performance.now() < deadline; ) {
      await sleep(1_000)
      const { rollouts, commits } = await plane.app(this.name)
      const numbers = rollouts.filter(({ commit }) => commit.startsWith(release)).map(({ number }) => number)
      if (numbers.length === 0) {
        const build = commits.find(({ commit }) => commit.startsWith(release))
        if (build?.tone === "bad")
          throw new Error(`${build.detail}\n${build.job ? await this.immunity("logs", build.job) : ""}`)
        continue
      }
      const view = await plane.rollout(Math.max(...numbers), this.name)
      onUpdate?.(view)
      const { phase, region, endedAt } = view.summary
      if (phase === "succeeded" ? region === "production" : phase === "halted" || endedAt !== undefined)
        return view
    }
    throw new Error(`timed out: ${(await plane.app(this.name)).sentence}`)
  }

  /** Follows a release and throws unless it ends in one of `phases`. */
  async expectOutcome(release: string, ...phases: readonly string[]): Promise<string> {
    const { summary } = await this.follow(release)
    ok(
      phases.includes(summary.phase),
      `expected ${phases.join(" or ")}, but it is ${summary.phase}: ${summary.sentence}`,
    )
    return summary.sentence
  }

  instances(): Promise<readonly InstanceView[]> {
    return this.cluster.call("GET", `/v1/apps/${this.name}/servers`)
  }

  async immunity(...args: readonly string[]): Promise<string> {
    const output = await this.run(resolve("bin/immunity"), ...args)
    if (this.#isVerbose && args[0] !== "logs") progress(`$ immunity ${args.join(" ")}\n${output}`)
    return output
  }

  /** Returns both output streams; throws with them if the exit code is not 0. */
  async run(program: string, ...args: readonly string[]): Promise<string> {
    const env = {
      ...process.env,
      PATH: this.path,
      CI: "true",
      DOCKER_HOST: `unix://${this.engine ?? "/missing"}`,
      NEXT_TELEMETRY_DISABLED: "1",
      IMMUNITY_DIR: this.cluster.plane.options.dir,
      IMMUNITY_SERVER: this.cluster.url,
    }
    const { stdout, stderr } = await promisify(execFile)(program, args, {
      cwd: this.folder,
      env,
      maxBuffer: 2 ** 26,
    }).catch((error: Error & { stdout?: string }) =>
      Promise.reject(new Error(`${error.message}${error.stdout ?? ""}`)),
    )
    return stderr + stdout
  }
}
