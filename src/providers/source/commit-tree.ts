import { decodeText } from "../../core/model/decode-text.ts"
import type { CommitId } from "../../core/model/ids.ts"
import { kindOfMode } from "../../lib/commit-files.ts"
import { type CommitTree, maxCommitFileBytes } from "../../ports/source.ts"
import { entriesOf, type Mirror, readBlobs, submoduleMode } from "./git-mirror.ts"
import { fromBytes } from "./submodules.ts"

/** Files beyond this total have no text. */
const maxTotalBytes = 32 * maxCommitFileBytes

export async function treeAt(
  mirror: Mirror,
  commit: CommitId,
  folder: string,
  signal: AbortSignal,
): Promise<CommitTree> {
  const all = new Map(
    (await entriesOf(mirror, commit, signal)).map((entry) => [fromBytes(entry.path), entry]),
  )
  let total = 0
  return {
    folder,
    entries: new Map([...all].map(([path, { mode }]) => [path, kindOfMode(mode)])),
    async readAll(paths) {
      const readable = paths.flatMap((path) => {
        const entry = all.get(path)
        if (!entry || entry.mode === submoduleMode || entry.size > maxCommitFileBytes) return []
        total += entry.size
        return total > maxTotalBytes ? [] : { path, id: entry.id }
      })
      if (readable.length === 0) return new Map()
      const blobs = await readBlobs(
        mirror,
        readable.map(({ id }) => id),
        signal,
      )
      return new Map(readable.map(({ path }, i) => [path, decodeText(blobs[i] ?? Buffer.alloc(0))]))
    },
  }
}
