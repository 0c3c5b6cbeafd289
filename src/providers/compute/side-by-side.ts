import { join } from "node:path"
import { readJson, writeAtomically } from "../../lib/atomic-file.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Compute, RunningInstance } from "../../ports/compute.ts"
import { ContainerSpecs } from "./docker/container-specs.ts"
import { RescuedFiles } from "./docker/rescued-files.ts"

export type SideBySideParts = {
  /** The folder that both providers were given. */
  readonly dir: string
  readonly processes: Compute
  /** Called only when a container is involved; rejects if the server has no engine. */
  readonly containers: () => Promise<Compute>
}

/** Runs releases with `build.dockerfile` as containers, and all others as processes, which never need the engine. */
export function sideBySide({ dir, processes, containers: open }: SideBySideParts): Compute {
  const specs = new ContainerSpecs(dir)
  const listFile = join(dir, "containers.json")
  let opened: Compute | undefined
  let stored: string | undefined
  let engineProblem: string | undefined

  const containers = async (): Promise<Compute> => {
    opened = await open()
    return opened
  }
  const ownerOf = async (id: string): Promise<Compute> => (specs.has(id) ? containers() : processes)

  /** An engine that has been down since the agent started must not hide processes, nor containers that still run. */
  async function listContainers(
    signal: AbortSignal,
    maxAge: number | undefined,
  ): Promise<readonly RunningInstance[]> {
    let found: readonly RunningInstance[]
    try {
      found = specs.isEmpty() ? [] : await (await containers()).list(signal, maxAge)
    } catch (error) {
      engineProblem = `Containers cannot be started or stopped: ${errorText(error)}.`
      const known = ((await readJson(listFile)) ?? []) as readonly RunningInstance[]
      return known.filter(({ id }) => specs.has(id))
    }
    engineProblem = undefined
    const text = JSON.stringify(
      found.map(({ id, state, address, startedAt, exit }) => ({
        id,
        state,
        address,
        startedAt,
        exit,
        differences: [],
      })),
    )
    if (found.length > 0 && text !== stored) {
      stored = text
      await writeAtomically(listFile, text, { concurrent: true }).catch(() => {
        stored = undefined
      })
    }
    return found
  }

  return {
    runsLocally: true,
    start: async (spec, by, signal) =>
      (spec.run.fromDockerfile ? await containers() : processes).start(spec, by, signal),
    stop: async (id, grace, signal) => (await ownerOf(id)).stop(id, grace, signal),
    wasKilled: (id) => (processes.wasKilled?.(id) || opened?.wasKilled?.(id)) ?? false,
    forget: async (id) => (await ownerOf(id)).forget(id),
    list: async (signal, maxAge) =>
      (await Promise.all([processes.list(signal), listContainers(signal, maxAge)])).flat(),
    isUnlisted: async (id, signal) => (await ownerOf(id)).isUnlisted?.(id, signal) ?? false,
    streams: (id) => processes.streams?.(id) ?? opened?.streams?.(id),
    engineProblem: () => (specs.isEmpty() ? undefined : opened?.engineProblem?.()),
    warnings: () => [
      ...(processes.warnings?.() ?? []),
      ...(opened?.warnings?.() ?? []),
      ...(engineProblem === undefined ? [] : [engineProblem]),
    ],
    configurationOf: async (id) => (await ownerOf(id)).configurationOf?.(id),
    healthCommand: async (id) => (await ownerOf(id)).healthCommand?.(id),
    containerAtFault: (id) => opened?.containerAtFault?.(id),
    layer: async (id) => (await ownerOf(id)).layer?.(id),
    removalsEnded: async () => opened?.removalsEnded?.(),
    startedUp: (id) => opened?.startedUp?.(id),
    unkeptFiles: () => opened?.unkeptFiles?.() ?? new RescuedFiles(dir).list(),
    listeners: async (id) => (await ownerOf(id)).listeners?.(id),
  }
}
