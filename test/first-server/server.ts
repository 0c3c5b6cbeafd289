import { chmodSync, copyFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { expect } from "vitest"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { missingIn, type Step } from "../guide/read-page.ts"
import { packed } from "../support/packed.ts"
import { step } from "../support/steps.ts"
import { openTerminal, type Reply, type Terminal } from "../support/terminal.ts"
import { bootMachine } from "./machine.ts"
import { type Network, openNetwork } from "./network.ts"
import { deploy, install, linesOf } from "./pages.ts"
import { publishRepository } from "./repositories.ts"
import { Site } from "./site.ts"

/** A server that starts as an empty Debian with the application `shop`. */
export class Server {
  readonly network: Network
  readonly shop: Site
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
    readonly inClone: Site["inClone"]
    readonly cleanup: AsyncDisposableStack
  }) {
    this.network = parts.network
    this.shop = new Site("shop", "/", parts.inClone, parts.network)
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

  initReplies(domain: string, { needsToken = true, hasCompose = false } = {}): readonly Reply[] {
    const aboutCompose: readonly Reply[] = [
      ["May two copies run at the same time?", "\r"],
      ["Is this right?", "\r"],
    ]
    const aboutToken: readonly Reply[] = [
      ["access token", `${this.network.gitea.token}\r`],
      ["Which software", "\r"],
    ]
    return [
      ["domain", `${domain}\r`],
      ...(hasCompose ? aboutCompose : []),
      [" now?", "y\r"],
      ...(needsToken ? aboutToken : []),
    ]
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
      ["domain for the dashboard", "\r"],
    ])
    return this.follow(deploy, this.initReplies("shop.example.com", { hasCompose: true }))
  }

  /** Deploys a product that runs from its Compose file: a proxy, a front end, the API of `shop`, and PostgreSQL. */
  async deployMarket(): Promise<Site> {
    const inClone = await publishRepository("market", this.#dir, this.network, "shop")
    await this.network.onServer(`set -e
      immunity app add https://git.example.com/team/market.git --name market
      for key in DB_PASSWORD SESSION_SECRET; do echo "$key-of-the-market" | immunity config set market --secret $key --reason First --yes; done`)
    inClone("git commit --allow-empty -m 'Open the market' && git push")
    const market = new Site("market", "/orders", inClone, this.network)
    await market.headIsLive()
    return market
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
      ["domain for the dashboard", "\r"],
    ])
  }
}
