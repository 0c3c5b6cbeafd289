import { once } from "node:events"
import { chmodSync, copyFileSync, writeFileSync } from "node:fs"
import { request } from "node:https"
import { basename, join } from "node:path"
import { text } from "node:stream/consumers"
import type { TLSSocket } from "node:tls"
import { expect } from "vitest"
import { sleep, until } from "../../src/testing/wait.ts"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { missingIn, type Step } from "../guide/read-page.ts"
import { packed } from "../support/packed.ts"
import { step } from "../support/steps.ts"
import { openTerminal, type Reply, type Terminal } from "../support/terminal.ts"
import { bootMachine } from "./machine.ts"
import { type Network, openNetwork } from "./network.ts"
import { deploy, install, linesOf } from "./pages.ts"
import { publishRepository } from "./repositories.ts"

export const longWait = 20 * 60_000

/** A server that starts as an empty Debian, with its owner's clone of the application `shop` and its visitors. */
export class Server {
  readonly network: Network
  /** Runs commands in the developer's clone of `shop`. */
  readonly inClone: (commands: string) => string
  readonly #dir: string
  readonly #tarball: string
  readonly #cleanup: AsyncDisposableStack
  #machine: Awaited<ReturnType<typeof bootMachine>> | undefined
  /** The output of `service install`, which has the password and the recovery key. */
  #installed = ""

  private constructor(parts: {
    readonly dir: string
    readonly tarball: string
    readonly network: Network
    readonly inClone: Server["inClone"]
    readonly cleanup: AsyncDisposableStack
  }) {
    this.network = parts.network
    this.inClone = parts.inClone
    this.#dir = parts.dir
    this.#tarball = parts.tarball
    this.#cleanup = parts.cleanup
  }

  /** `repositories`: further fixtures to publish on the Git host. */
  static async boot(cleanup: AsyncDisposableStack, repositories: readonly string[] = []): Promise<Server> {
    const dir = cleanup.adopt(temporaryFolder("immunity-first"), removeFolder)
    chmodSync(dir, 0o755)
    const tarball = await packed(dir)
    const network = await openNetwork(dir, cleanup)
    const inClone = await publishRepository("shop", dir, network)
    for (const name of repositories) await publishRepository(name, dir, network)
    const server = new Server({ dir, tarball, network, inClone, cleanup })
    await server.#bootEmptyMachine("first")
    return server
  }

  /** Returns the machine's root folder. The previous machine is lost, with its disk. */
  async #bootEmptyMachine(name: string): Promise<string> {
    await this.#machine?.[Symbol.asyncDispose]()
    if (this.#machine) removeFolder(this.#machine.root)
    this.#machine = this.#cleanup.use(await bootMachine(join(this.#dir, name), this.network))
    copyFileSync(this.#tarball, join(this.#machine.root, "root", basename(this.#tarball)))
    return this.#machine.root
  }

  get password(): string {
    return /only now: (\S+)/.exec(this.#installed)?.[1] ?? ""
  }

  openTerminal(): Terminal {
    return openTerminal([this.network.ssh, "-tt", "root@shop.example.com"])
  }

  /** Types a block at a terminal of the server. `replies` are those to its last command. */
  async follow(block: Step | undefined, replies: readonly Reply[] = []): Promise<string> {
    using terminal = this.openTerminal()
    const login: Reply[] = [
      ["Username", "ana\r"],
      ["Password", `${this.network.gitea.token}\r`],
    ]
    let output = ""
    for (const line of linesOf(block))
      await step(line, async () => {
        output = await terminal.type(
          line,
          line.startsWith("git clone") ? login : line === linesOf(block).at(-1) ? replies : [],
        )
      })
    expect(missingIn(output, block?.printed ?? []), output).toEqual([])
    return output
  }

  initReplies(domain: string, needsToken = true): readonly Reply[] {
    const aboutToken: readonly Reply[] = [
      ["access token", `${this.network.gitea.token}\r`],
      ["Which software", "\r"],
    ]
    return [["domain", `${domain}\r`], [" now?", "y\r"], ...(needsToken ? aboutToken : [])]
  }

  /** Installs Immunity and deploys `shop`. Returns the output of `init`. */
  async installAndDeploy(): Promise<string> {
    const { env } = this.network.bucket
    this.#installed = await this.follow(install, [
      ["Install the packages", "y\r"],
      ["lost server", "\r"],
      ["email address", "ops@example.com\r"],
      ["Accept the terms", "y\r"],
      ["backups go", "s3:s3.example.com/backups/shop\r"],
      ["access key ID", `${env?.AWS_ACCESS_KEY_ID}\r`],
      ["secret key", `${env?.AWS_SECRET_ACCESS_KEY}\r`],
      ["Save the recovery key", "\r"],
      ["notifications go", "\r"],
      ["webhook's URL", "https://chat.example.com/hook\r"],
      ["user name", "admin\r"],
    ])
    return this.follow(deploy, this.initReplies("shop.example.com"))
  }

  async cutPower(): Promise<void> {
    await this.#machine?.reboot()
  }

  /** Takes and tests a backup, loses the machine, and recovers on an empty one from the recovery key. */
  async loseAndRecover(): Promise<void> {
    await this.follow({ commands: "immunity backup now --verify", printed: [] })
    const root = await this.#bootEmptyMachine("next")
    writeFileSync(join(root, "root/recovery-key"), this.#installed.match(/^export .*/gm)?.join("\n") ?? "")
    await this.follow(install && { ...install, printed: [] }, [
      ["Install the packages", "y\r"],
      ["lost server", "yes\r"],
      ["recovery key", "/root/recovery-key\r"],
    ])
  }

  /** Loads a page or sends `form`, and checks the certificate. */
  async visit(url: string, form?: string): Promise<{ readonly status: number; readonly body: string }> {
    const { host, pathname: path } = new URL(url)
    const options = { host: this.network.server, servername: host, headers: { host }, path, agent: false }
    const sent = request({
      ...options,
      method: form ? "POST" : "GET",
      rejectUnauthorized: false,
      signal: AbortSignal.timeout(30_000),
    })
    const [response] = await once(sent.end(form), "response")
    const { issuer, subjectaltname } = (response.socket as TLSSocket).getPeerCertificate()
    expect([issuer.CN, subjectaltname]).toEqual([expect.stringContaining("Pebble"), `DNS:${host}`])
    return { status: response.statusCode, body: await text(response) }
  }

  /** The address of `shop`, a signature made with its secret, and its orders. */
  async shopState(): Promise<{ readonly rows: readonly unknown[] }> {
    return JSON.parse((await this.visit("https://shop.example.com/state")).body)
  }

  /** The state of `shop` as soon as it responds. */
  awaitShopState(): ReturnType<Server["shopState"]> {
    return until("the site", () => this.shopState(), longWait, this.#status)
  }

  readonly #status = (): Promise<string> => this.network.onServer("immunity status shop")

  async statusHas(wanted: RegExp): Promise<void> {
    const check = () => sleep(3_000).then(async () => wanted.test(await this.#status()))
    await step(`the status has ${wanted.source}`, () => until(wanted.source, check, longWait, this.#status))
  }

  /** The state is `Live` until each usual endpoint has been used again. */
  headIsLive(): Promise<void> {
    const head = this.inClone("git rev-parse --short=7 HEAD")
    return this.statusHas(new RegExp(`(Healthy|Live): ${head} is live in production`))
  }

  /** Three visitors load the page every second, or send `form`. Returns their statuses, with 0 for a failed connection. */
  async withVisitors(action: () => Promise<unknown>, form?: string): Promise<ReadonlySet<number>> {
    const visits: Promise<number>[] = []
    const load = (): Promise<number> =>
      this.visit("https://shop.example.com/", form).then(
        ({ status }) => status,
        () => 0,
      )
    const timer = setInterval(() => visits.push(load()), 333)
    await action().finally(() => clearInterval(timer))
    return new Set(await Promise.all(visits))
  }
}
