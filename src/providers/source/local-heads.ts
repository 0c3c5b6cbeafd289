import { constants, open } from "node:fs/promises"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { CommitId } from "../../core/model/ids.ts"
import type { Source } from "../../core/state/application.ts"
import { isTags } from "./git-mirrors.ts"

const readTimeoutMs = 1_000

/** Saves starting git for a repository on this machine while the file of its branch still names the known head. */
export class LocalHeads {
  readonly #known = new Map<string, CommitId>()
  /** One read at a time, so that a hung file system blocks only one thread. */
  #isReading = false

  async head(source: Source, fromGit: () => Promise<CommitId>): Promise<CommitId> {
    if (!source.url.startsWith("/") || isTags(source)) return fromGit()
    const key = `${source.branch} ${source.url}`
    const known = this.#known.get(key)
    if (known !== undefined && (await this.#read(source)) === known) return known
    this.#known.delete(key)
    const head = await fromGit()
    this.#known.set(key, head)
    return head
  }

  async #read({ url, branch }: Source): Promise<string | undefined> {
    if (this.#isReading) return undefined
    this.#isReading = true
    const text = readRef(join(url, ".git/refs/heads", branch))
      .catch(() => readRef(join(url, "refs/heads", branch)))
      .catch(() => undefined)
      .finally(() => {
        this.#isReading = false
      })
    return Promise.race([text, sleep(readTimeoutMs, undefined, { ref: false })])
  }
}

async function readRef(path: string): Promise<string> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK)
  const { buffer, bytesRead } = await file.read(Buffer.alloc(128)).finally(() => file.close())
  return buffer.toString("latin1", 0, bytesRead).trim()
}
