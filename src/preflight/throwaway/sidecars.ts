import { existsSync } from "node:fs"
import { writeFile } from "node:fs/promises"
import { extname, join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { engineFile, keyIn } from "../../installation/folders.ts"
import type { JobPriority } from "../../ports/sandbox.ts"
import { type SidecarSpec, Sidecars } from "../../providers/containers/index.ts"
import { withOwnNode } from "../../providers/containers/own-node.ts"
import { ThrowawayUnavailable } from "./unavailable.ts"

/** A throwaway folder, and the socket of a container engine. */
export type Place = {
  readonly dir: string
  readonly engine: string
  readonly priority?: JobPriority | undefined
}

export type ModuleCall = {
  /** The path of one of Immunity's files, without its extension. It may import only Node's modules. */
  readonly module: string
  readonly call: readonly [name: string, ...args: unknown[]]
  /** The file that appears on this machine once it is ready. */
  readonly creates: string
}

const startTimeoutMs = 60_000

/** Their containers are removed with the folder. */
export async function sidecarsOf({ dir, engine, priority }: Place): Promise<Sidecars> {
  // The cleaner finds the containers by these two files.
  await writeFile(join(dir, engineFile), engine)
  return new Sidecars(engine, keyIn(dir), priority)
}

/** Calls a function of Immunity in a container of any image, and returns the container's ID. */
export async function startModule(
  place: Place,
  spec: Omit<SidecarSpec, "command">,
  { module, call: [name, ...args], creates }: ModuleCall,
): Promise<string> {
  const extension = extname(import.meta.filename)
  const file = { source: `${module}${extension}`, at: `/.module.m${extension.slice(1)}`, writable: false }
  const { command, mounts } = withOwnNode(
    `import("${file.at}").then(({ ${name} }) => ${name}(...${JSON.stringify(args)}))`,
  )
  const id = await (await sidecarsOf(place)).start({
    ...spec,
    command,
    mounts: [...mounts, file, ...spec.mounts],
  })
  for (const deadline = performance.now() + startTimeoutMs; !existsSync(creates); await setTimeout(50))
    if (performance.now() > deadline)
      throw new ThrowawayUnavailable("isolation needs a container engine that shares this machine's files")
  return id
}
