import { existsSync, readdirSync } from "node:fs"
import { mkdir, readFile, rm } from "node:fs/promises"
import { join } from "node:path"
import { writeAtomically } from "../../../lib/atomic-file.ts"
import type { ContainerSpec, ImageHealthCheck } from "../../../ports/containers.ts"
import { groupSuffix } from "../group/records.ts"

type StoredSpec = ContainerSpec & {
  /** Its private layer may receive users' files. */
  readonly isWatched?: true | undefined
  readonly warnings?: readonly string[]
  readonly healthCheck?: ImageHealthCheck | undefined
}

/** Stores each container's spec on the agent's disk, where the engine cannot change it. */
export class ContainerSpecs {
  readonly #folder: string

  constructor(dir: string) {
    this.#folder = join(dir, "containers")
  }

  async remember(id: string, { secretEnv: _, ...spec }: StoredSpec): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await writeAtomically(this.#file(id), JSON.stringify(spec), { sync: "file" })
  }

  /** Undefined if this agent did not create the container. */
  async read(id: string): Promise<StoredSpec | undefined> {
    const text = await readFile(this.#file(id), "utf8").catch(() => undefined)
    return text === undefined ? undefined : (JSON.parse(text) as StoredSpec)
  }

  has(id: string): boolean {
    return existsSync(this.#file(id)) || existsSync(join(this.#folder, id + groupSuffix))
  }

  isEmpty(): boolean {
    return !existsSync(this.#folder) || !readdirSync(this.#folder).some((name) => name.endsWith(".json"))
  }

  async forget(id: string): Promise<void> {
    await rm(this.#file(id), { force: true })
  }

  #file(id: string): string {
    return join(this.#folder, `${id}.json`)
  }
}
