import { execFile } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { promisify } from "node:util"
import { parseDocument } from "yaml"
import type { RolloutView } from "../../src/api/contract/views.ts"
import { type Cluster, git } from "../support/cluster.ts"
import { pause } from "../support/until.ts"
import type { Frontend, Release } from "./frontends.ts"

type Overrides = { readonly window?: string; readonly "skew-protection"?: string }

const rolloutTimeoutMs = 30 * 60_000

/** A generated project, deployed with the file that `immunity init` writes. */
export class Site {
  readonly frontend: Frontend
  readonly url: string
  readonly #cluster: Cluster
  readonly #ports: readonly number[]
  readonly #folder: string

  constructor(frontend: Frontend, cluster: Cluster, ports: readonly number[]) {
    this.frontend = frontend
    this.url = `http://127.0.0.1:${ports[1]}/`
    this.#cluster = cluster
    this.#ports = ports
    this.#folder = join(cluster.dir, frontend.name)
  }

  /** Returns the first commit. */
  async create(release: Release, overrides: Overrides): Promise<string> {
    await this.#run("npx", ["--yes", ...this.frontend.generator], this.#cluster.dir)
    await this.#run("npm", ["install", "--no-audit", "--no-fund"])
    git(this.#folder, "init", "--quiet", "--initial-branch=main")
    writeFileSync(join(this.#folder, ".env"), "NEXT_TELEMETRY_DISABLED=1\n")
    git(this.#folder, "add", "--force", ".env")
    await this.#run(resolve("bin/immunity"), ["init"])
    this.#adapt(overrides)
    const commit = this.commit(release)
    await this.#run(resolve("bin/immunity"), ["app", "add", "."])
    return commit
  }

  commit(release: Release): string {
    for (const [name, text] of Object.entries(this.frontend.files(release))) {
      mkdirSync(dirname(join(this.#folder, name)), { recursive: true })
      writeFileSync(join(this.#folder, name), text)
    }
    git(this.#folder, "add", "--all")
    git(
      this.#folder,
      "-c",
      "user.name=Ana",
      "-c",
      "user.email=ana@example.com",
      "commit",
      "-qm",
      release.version,
    )
    return git(this.#folder, "rev-parse", "HEAD").trim()
  }

  /** Follows a commit until it is live in production or is stopped anywhere. */
  async follow(commit: string, onUpdate?: (view: RolloutView) => void): Promise<RolloutView> {
    const { plane } = this.#cluster
    const { name } = this.frontend
    for (const deadline = performance.now() + rolloutTimeoutMs; performance.now() < deadline; ) {
      await pause(1_000)
      const { rollouts } = await plane.app(name)
      const numbers = rollouts.filter((one) => commit.startsWith(one.commit)).map(({ number }) => number)
      if (numbers.length === 0) continue
      const view = await plane.rollout(Math.max(...numbers), name)
      onUpdate?.(view)
      const { phase, region, endedAt } = view.summary
      if (phase === "succeeded" ? region === "production" : phase === "halted" || endedAt !== undefined)
        return view
    }
    throw new Error(`timed out: ${(await plane.app(name)).sentence}`)
  }

  #adapt({ window, "skew-protection": skewProtection }: Overrides): void {
    const path = join(this.#folder, "immunity.yaml")
    const file = parseDocument(readFileSync(path, "utf8"))
    for (const [index, port] of this.#ports.entries()) file.setIn(["regions", index, "listen"], port)
    if (window !== undefined) {
      file.setIn(["regions", 1, "compare"], { for: window })
      file.setIn(["regions", 1, "bake"], window)
    }
    if (skewProtection !== undefined) file.set("skewProtection", skewProtection)
    writeFileSync(path, file.toString())
  }

  async #run(program: string, args: readonly string[], cwd: string = this.#folder): Promise<void> {
    const env = {
      ...process.env,
      CI: "true",
      NEXT_TELEMETRY_DISABLED: "1",
      IMMUNITY_DIR: join(this.#cluster.dir, "server"),
      IMMUNITY_SERVER: this.#cluster.url,
    }
    await promisify(execFile)(program, args, { cwd, env })
  }
}
