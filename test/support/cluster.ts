import { execFileSync } from "node:child_process"
import { chmodSync, cpSync, mkdirSync, statSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { connectAgent, shutdownAgent } from "../../src/agent/client.ts"
import type { AppView, RolloutView, TimelineEntry } from "../../src/api/contract/views.ts"
import { agentFolderMode } from "../../src/installation/folders.ts"
import { isListening } from "../../src/lib/is-listening.ts"
import type { Agent } from "../../src/ports/agent.ts"
import { becomesTrue, slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { leftovers, processesOf, removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { kill } from "../../src/tools/demo/on-interruption.ts"
import { ControlPlane, type ControlPlaneOptions, phaseOf } from "./control-plane.ts"

export type ClusterOptions = Pick<ControlPlaneOptions, "env" | "before" | "program" | "args"> & {
  /** The application to deploy; absent: that of the demo. */
  readonly app?: string | undefined
  /** Called with the empty folder of the cluster. */
  readonly prepare?: ((dir: string) => void) | undefined
  /** Called with the folder after everything has ended, before its removal. */
  readonly dispose?: ((dir: string) => void) | undefined
}

/** A control plane with agent, router and a real repository, in a folder and on ports of its own. */
export class Cluster {
  readonly dir = temporaryFolder("immunity-cluster")
  readonly ports: readonly number[]
  readonly plane: ControlPlane
  readonly #others: ControlPlane[] = []
  /** The application of each repository that `add` has added. */
  readonly #apps = new Map<string, string>()
  readonly #dispose: (dir: string) => void

  private constructor(ports: readonly number[], options: ClusterOptions) {
    this.ports = ports
    this.#dispose = options.dispose ?? (() => undefined)
    this.plane = new ControlPlane({ ...options, dir: join(this.dir, "server"), port: ports[0] ?? 0 })
  }

  /** `pipeline` gets `count` free ports and returns the text of immunity.yaml. */
  static async open(
    count: number,
    pipeline: (ports: readonly number[]) => string,
    options: ClusterOptions = {},
  ): Promise<Cluster> {
    const cluster = new Cluster(await freePorts(count + 1), options)
    chmodSync(cluster.dir, agentFolderMode())
    options.prepare?.(cluster.dir)
    cluster.repositoryOf("repository", options.app ?? "examples/papi", pipeline(cluster.ports.slice(1)))
    return cluster
  }

  get repository(): string {
    return join(this.dir, "repository")
  }

  get url(): string {
    return this.plane.url
  }

  get starts(): number {
    return this.plane.starts
  }

  /** A direct connection to the agent, without a control plane. */
  get agent(): Agent {
    return connectAgent({ server: "local", socketPath: this.#agentSocket })
  }

  get #agentSocket(): string {
    return join(this.dir, "server", "agent", "agent.sock")
  }

  /** Another control plane of the group, with its own data folder and the same agent. */
  beside(name: string, port: number, more: Partial<ControlPlaneOptions> = {}): ControlPlane {
    const shared = join(this.dir, "server")
    const args = ["--agent-dir", shared, "--token-file", join(shared, "token"), ...(more.args ?? [])]
    const tokenFile = join(shared, "token")
    const plane = new ControlPlane({ ...more, dir: join(this.dir, name), port, args, tokenFile })
    this.#others.push(plane)
    return plane
  }

  /** Creates the shared token of a group of control planes; call it before the first one starts. */
  shareToken(): void {
    mkdirSync(join(this.dir, "server"), { recursive: true, mode: agentFolderMode() })
    const token = "a-token-that-all-control-planes-share"
    writeFileSync(join(this.dir, "server", "token"), `${token}\n`, { mode: 0o600 })
  }

  /** Starts the control plane and restarts it after each exit; each start may have its own failpoint. */
  serve(failpoint?: (start: number) => string | undefined): void {
    this.plane.stay(failpoint)
  }

  kill(): void {
    this.plane.signal("SIGKILL")
  }

  /** Adds the application to a control plane that may still be starting. */
  async add(plane = this.plane, app = "papi", url = this.repository): Promise<void> {
    this.#apps.set(url, app)
    const known = async () => plane.app(app).catch(() => undefined)
    await until(
      "the server",
      async () => (await known()) ?? plane.call("POST", "/v1/apps", { url, app }),
      4 * slowMinute,
    )
  }

  /** Creates a repository in the folder of the cluster and returns its path. */
  repositoryOf(name: string, from: string, pipeline: string): string {
    const path = join(this.dir, name)
    mkdirSync(path)
    cpSync(from, path, { recursive: true })
    writeFileSync(join(path, "immunity.yaml"), pipeline)
    git(path, "init", "--quiet", "--initial-branch=main")
    return path
  }

  commit(
    subject: string,
    flaw: string,
    files: Readonly<Record<string, string>> = {},
    repository = this.repository,
  ): string {
    const papi = `${JSON.stringify({ flaw, speed: 2, subject })}\n`
    for (const [name, text] of Object.entries({ "papi.json": papi, ...files })) {
      mkdirSync(dirname(join(repository, name)), { recursive: true })
      writeFileSync(join(repository, name), text)
    }
    git(repository, "add", "--all")
    git(repository, "-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "-qm", subject)
    this.#announcePush(this.#apps.get(repository) ?? "papi")
    return git(repository, "rev-parse", "HEAD").trim()
  }

  /** Calls the webhook as a Git host would, which saves up to 5s. If the call fails, the next poll finds the commit. */
  #announcePush(app: string): void {
    for (const { url } of [this.plane, ...this.#others].filter(({ lives }) => lives))
      fetch(`${url}/webhooks/${app}`, { method: "POST", signal: AbortSignal.timeout(5_000) })
        .then((response) => response.arrayBuffer())
        .catch(() => undefined)
  }

  app(): Promise<AppView> {
    return this.plane.app()
  }

  rollout(number: number): Promise<RolloutView> {
    return this.plane.rollout(number)
  }

  timeline(): Promise<readonly TimelineEntry[]> {
    return this.plane.timeline()
  }

  call<T>(method: string, path: string, body?: unknown): Promise<T> {
    return this.plane.call(method, path, body)
  }

  /** Polls until `probe` finds something, also while a control plane is down. */
  until<T>(what: string, probe: () => Promise<T | undefined>, patienceMs: number): Promise<T> {
    return until(what, probe, patienceMs, async () => {
      const app = await this.app().catch(() => undefined)
      return app ? `${app.sentence} ${JSON.stringify(app.problems)}` : ""
    })
  }

  /**
   * Waits until a commit has one of these phases in production, and approves it at the gate. Returns the
   * phase.
   */
  climb(
    commit: string,
    phases: string | readonly string[],
    plane = this.plane,
    patienceMs = 4 * slowMinute,
  ): Promise<string> {
    const wanted = [phases].flat()
    return this.until(
      `${commit.slice(0, 7)} ${wanted.join(" or ")}`,
      async () => {
        const phase = await phaseOf(plane, commit)
        return wanted.includes(phase) ? phase : undefined
      },
      patienceMs,
    )
  }

  /** Waits until no rollout is active and every region has all its instances. */
  quiet(plane = this.plane, app = "papi"): Promise<AppView> {
    return this.until(
      "a quiet end",
      async () => {
        const now = await plane.app(app)
        const isQuiet = now.regions.every((region) => !region.active && region.ready === region.size)
        return isQuiet ? now : undefined
      },
      2 * slowMinute,
    )
  }

  /** Ends everything; returns the leftovers. */
  async close(): Promise<readonly string[]> {
    const ended = Promise.all([this.plane, ...this.#others].map((plane) => plane.end()))
    await shutdownAgent(this.#agentSocket, AbortSignal.timeout(60_000)).catch(() => undefined)
    await ended
    // The supervisor of the agent is gone, but may have started a last one before.
    await shutdownAgent(this.#agentSocket, AbortSignal.timeout(60_000)).catch(() => undefined)
    // The agent responds before it deletes the files of its instances, and closes its socket afterwards.
    await becomesTrue(async () => !(await isListening(this.#agentSocket)))
    await becomesTrue(() => processesOf(this.dir).length === 0, 60_000)
    const left = (await leftovers(this.dir, this.ports)).filter((name) => name !== this.dir)
    for (const { pid } of processesOf(this.dir)) kill(pid)
    this.#dispose(this.dir)
    removeFolder(this.dir)
    return left
  }
}

/** Runs git with the configuration of the repository alone. */
export function git(repository: string, ...args: readonly string[]): string {
  // Lets root use a repository that was handed to the server's user.
  const SUDO_UID = String(statSync(repository).uid)
  const env = { PATH: process.env.PATH ?? "", HOME: repository, GIT_CONFIG_NOSYSTEM: "1", SUDO_UID }
  return execFileSync("git", args, { cwd: repository, encoding: "utf8", env })
}
