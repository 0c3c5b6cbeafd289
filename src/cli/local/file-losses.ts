import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { basename, dirname, join, posix } from "node:path"
import { readPolicy } from "../../config/read-policy.ts"
import type { Declared } from "../../core/losses/comparison.ts"
import { lossesBetween } from "../../core/losses/losses.ts"
import { decodeText } from "../../core/model/decode-text.ts"
import { entryOf, type Loss, moveEntry } from "../../core/model/losses.ts"
import type { Policy } from "../../core/model/policy.ts"
import { filesAt } from "../../lib/commit-files.ts"
import { parseDockerfile } from "../../lib/dockerfile.ts"
import { isNamed, settingsOfStage, stagesOf } from "../../lib/dockerfile-stages.ts"
import { repositoryAt } from "../../lib/local-repository.ts"

/** `entry`: the entry of `accept` that lets the release continue. */
export type FileLoss = { readonly entry: string; readonly because: string }

/** Reads a file by its path from the folder of immunity.yaml. */
type Reader = (path: string) => string | undefined

/**
 * What a file would take away from the last commit, and from the last one that was pushed. The server decides by what
 * is live, so it also knows which places are empty, and the volumes of a base image.
 */
export function lossesOfFile(file: string, policy: Policy): readonly FileLoss[] {
  const folder = dirname(file)
  const next = declaredBy(policy, (path) => {
    try {
      return decodeText(readFileSync(join(folder, path)))
    } catch {
      return undefined
    }
  })
  const losses = ["HEAD", "@{upstream}"].flatMap((commit) => {
    const read: Reader = (path) => {
      const { status, stdout } = spawnSync("git", ["show", `${commit}:./${path}`], { cwd: folder })
      return status === 0 ? decodeText(stdout) : undefined
    }
    const text = read(basename(file))
    const earlier =
      text === undefined
        ? undefined
        : readPolicy(text, { file, folder: repositoryAt(folder)?.folder, files: () => filesAt(commit, file) })
    return earlier && "policy" in earlier ? lossesBetween(declaredBy(earlier.policy, read), next) : []
  })
  const open = losses.flatMap((loss) =>
    loss.state === "open" ? { entry: entryOf(loss), because: loss.because + renameHint(loss) } : [],
  )
  return [...new Map(open.map((loss) => [loss.entry, loss])).values()]
}

/** The entry of such a folder gives up its files. */
const renameHint = ({ kind, name, successor }: Loss): string =>
  kind === "folder" && successor === undefined
    ? `. If the folder has a new name, keep its files with ${JSON.stringify(moveEntry(kind, name, "NEW"))} in accept`
    : ""

function declaredBy(policy: Policy, read: Reader): Declared {
  const { root = ".", output, dockerfile, target } = policy.build
  const text = dockerfile && read(posix.join(root, output, dockerfile))
  if (!text) return { policy }
  const instructions = parseDockerfile(text)
  const stages = stagesOf(instructions)
  const { volumes, workingFolder } = settingsOfStage(
    instructions,
    target === undefined ? stages.length - 1 : stages.findIndex(isNamed(target)),
  )
  return { policy, image: { volumes, workingFolder } }
}

export const describeLoss = ({ entry, because }: FileLoss): string =>
  `the release would be halted: ${because}. If the change is intended, add to accept: ${JSON.stringify(entry)}`
