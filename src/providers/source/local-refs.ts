import { existsSync, type FSWatcher, watch } from "node:fs"
import { basename, dirname, join } from "node:path"
import type { Source } from "../../core/state/application.ts"
import { isTags } from "./git-mirrors.ts"

/** Commits in quick succession, as from a script or `git am`, are reported once and so released together. */
const defaultSettleMs = 500
/** The kernel's limit on watches is shared with all programs of the user, and may be as low as 8,192. */
const defaultMaxWatches = 1_024

/** Watches the branches and tags of repositories on this machine, which have no Git host to call a webhook. */
export class LocalRefs {
  readonly #settleMs: number
  readonly #maxWatches: number
  readonly #watchers = new Set<FSWatcher>()

  constructor(settleMs: number = defaultSettleMs, maxWatches: number = defaultMaxWatches) {
    this.#settleMs = settleMs
    this.#maxWatches = maxWatches
  }

  /** Returns the function that stops watching, or undefined if the source cannot be watched. */
  watch(source: Source, onChange: () => void): (() => void) | undefined {
    if (!source.url.startsWith("/") || this.#watchers.size >= this.#maxWatches) return undefined
    const gitDir = existsSync(join(source.url, ".git")) ? join(source.url, ".git") : source.url
    const ref = join(gitDir, isTags(source) ? source.branch : `refs/heads/${source.branch}`)
    // Git replaces the file of a ref, so its folder is watched.
    const watcher = watchFolder(dirname(ref))
    if (!watcher) return undefined
    let settling: NodeJS.Timeout | undefined
    const stop = (): void => {
      clearTimeout(settling)
      watcher.close()
      this.#watchers.delete(watcher)
    }
    watcher.on("error", stop).on("change", (_, name) => {
      if (!isTags(source) && name !== basename(ref)) return
      clearTimeout(settling)
      settling = setTimeout(onChange, this.#settleMs).unref()
    })
    this.#watchers.add(watcher)
    return stop
  }
}

/** Undefined if the folder does not exist, as in a linked worktree, or the kernel refuses another watch. */
function watchFolder(folder: string): FSWatcher | undefined {
  try {
    return watch(folder, { persistent: false })
  } catch {
    return undefined
  }
}
