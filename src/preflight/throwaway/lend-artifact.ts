import { existsSync, globSync } from "node:fs"
import { copyFile, mkdir, realpath, symlink } from "node:fs/promises"
import { basename, join } from "node:path"
import { artifactFolder } from "../../agent/artifacts/artifacts.ts"
import type { Digest } from "../../core/model/ids.ts"
import type { JobPriority } from "../../ports/sandbox.ts"
import { provenancesIn } from "../../providers/builder/index.ts"

/** The parts of a server that its throwaway environments use or avoid. */
export type ServerAccess = {
  /** An agent's folder, or one like it, that has the artifacts. */
  readonly artifactsIn: string
  /** The socket of a container engine, if there is one. */
  readonly engine: string | undefined
  /** Folders with real data. */
  readonly hidden: readonly string[]
  /** Absent: normal. */
  readonly priority?: JobPriority | undefined
}

/** Makes an artifact and its Node available in a throwaway folder, without a copy. */
export async function lendArtifact(
  digest: Digest,
  from: string,
  to: string,
  nodesIn: string = from,
): Promise<{ readonly isImage: boolean; readonly readable: readonly string[] }> {
  const provenance = await provenancesIn(join(from, "images")).of(digest)
  if (provenance) {
    await provenancesIn(join(to, "images")).remember(provenance)
    // The containers of a group mount files of its commit.
    if (provenance.parts) await lendTree(provenance.tree, from, to)
    return { isImage: true, readable: [] }
  }
  const tree = await lendTree(digest, from, to)
  // An agent without root fetches Nodes into its own folder.
  const nodes = globSync(join(await realpath(nodesIn), ".node.v*"))
  for (const node of nodes)
    if (!existsSync(join(to, basename(node)))) await symlink(node, join(to, basename(node)))
  return { isImage: false, readable: [tree, ...nodes] }
}

async function lendTree(digest: Digest, from: string, to: string): Promise<string> {
  const tree = await realpath(await artifactFolder(join(from, "artifacts")).at(digest))
  const link = join(to, "artifacts", basename(tree))
  if (!existsSync(link)) {
    await mkdir(join(to, "artifacts"), { recursive: true })
    await symlink(tree, link)
    await copyFile(`${tree}.json`, `${link}.json`)
  }
  return tree
}
