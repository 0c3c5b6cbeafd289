import { lstat, readFile, realpath } from "node:fs/promises"
import { join } from "node:path"
import { decodeText } from "../../core/model/decode-text.ts"

const maxBytes = 64 * 1024 ** 2

/** A file of a commit. Links are not followed: one could lead to a file of the server, which an error would quote. */
export async function readDeclaration(tree: string, path: string): Promise<string | undefined> {
  const file = join(await realpath(tree), path)
  if ((await realpath(file).catch(() => undefined)) !== file) return undefined
  const stat = await lstat(file)
  return stat.isFile() && stat.size <= maxBytes ? decodeText(await readFile(file)) : undefined
}
