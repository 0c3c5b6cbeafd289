import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { PoolSetup, Setup } from "../product.ts"
import type { Address } from "../support/client.ts"
import { childrenOf, clockEnv, killGroup, type Started, start } from "../support/program.ts"
import { becomes, type Cleanup } from "../support/waiting.ts"

export async function folderFor(cleanup: Cleanup): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), "conformance-"))
  cleanup.add(() => rm(dir, { recursive: true, force: true }))
  return dir
}

/** A router in a process of its own, with its files in one folder. */
export abstract class OwnProcess {
  protected readonly dir: string
  protected readonly setup: Setup
  protected pools: readonly PoolSetup[]
  protected salt: string
  readonly #cleanup: Cleanup
  #started: Started | undefined
  address: Address

  constructor(dir: string, setup: Setup, cleanup: Cleanup, port = 0) {
    this.dir = dir
    this.setup = setup
    this.pools = setup.pools
    this.salt = setup.salt ?? "salt"
    this.#cleanup = cleanup
    this.address = { host: "127.0.0.1", port }
  }

  abstract begin(): Promise<void>

  /** Runs the program until it is up; throws when it ends before that. */
  protected async run(command: readonly string[], isUp: () => Promise<boolean>): Promise<void> {
    const { maxFiles, clockFile } = this.setup
    const env = clockFile === undefined ? {} : ((await clockEnv(clockFile)) ?? {})
    const started = start(command, this.#cleanup, { maxFiles, env })
    this.#started = started
    await becomes(async () => started.isOver() || (await isUp()), 60_000)
    if (started.isOver()) throw new Error(`${command[0]} did not start: ${started.output()}`)
  }

  async restart(): Promise<void> {
    killGroup(this.pid)
    await this.#started?.over
    await this.begin()
  }

  get pid(): number {
    return this.#started?.pid ?? 0
  }

  output(): string {
    return this.#started?.output() ?? ""
  }

  workers(): Promise<readonly number[]> {
    return childrenOf(this.pid)
  }

  protected use(pools: readonly PoolSetup[], salt = this.salt): void {
    this.pools = pools
    this.salt = salt
  }
}
