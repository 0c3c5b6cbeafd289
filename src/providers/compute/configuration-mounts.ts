import { createHash } from "node:crypto"
import { chmod, mkdir, readFile, rm } from "node:fs/promises"
import { join } from "node:path"
import type { Digest } from "../../core/model/ids.ts"
import type { ConfigurationPayload } from "../../core/state/configuration-payload.ts"
import { writeAtomically } from "../../lib/atomic-file.ts"

/** The name of the only file in a container's folder. */
export const configurationFile = "configuration.json"

/**
 * Containers' configurations: a folder for each, mounted into that container alone and closed to other users.
 * Environments, arguments and labels would be visible through the engine.
 */
export class ConfigurationMounts {
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Writes the file completely or not at all; safe to repeat. Returns its digest. */
  async put(container: string, reported: ConfigurationPayload): Promise<Digest> {
    const text = `${JSON.stringify(reported)}\n`
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    await chmod(this.#folder, 0o700)
    const own = join(this.#folder, container)
    await mkdir(own, { recursive: true })
    // The container's user does not exist on this machine, so the parent folder keeps other users out.
    await chmod(own, 0o755)
    const temporary = join(this.#folder, `${container}.new`)
    await writeAtomically(join(own, configurationFile), text, { temporary, mode: 0o444, sync: "file" })
    return digestOf(text)
  }

  /** Undefined when the container has no configuration. */
  async digest(container: string): Promise<Digest | undefined> {
    const text = await this.#read(container)
    return text && digestOf(text)
  }

  async get(container: string): Promise<ConfigurationPayload | undefined> {
    const text = await this.#read(container)
    return text && (JSON.parse(text.toString()) as ConfigurationPayload)
  }

  #read(container: string): Promise<Buffer | undefined> {
    return readFile(join(this.#folder, container, configurationFile)).catch(() => undefined)
  }

  async remove(container: string): Promise<void> {
    await rm(join(this.#folder, container), { recursive: true, force: true })
  }
}

const digestOf = (text: string | Buffer): Digest =>
  `sha256:${createHash("sha256").update(text).digest("hex")}` as Digest
