import type { RunningInstance } from "../ports/compute.ts"
import type { InstanceSecrets } from "./instance-secrets.ts"
import { logPath } from "./job-records.ts"
import { failingLine, noOutput } from "./log-file.ts"

/** `run` tells apart the exits of an instance that is restarted in place. */
export type Ended = Pick<RunningInstance, "id" | "state" | "exit"> & { readonly run?: number }

const keyOf = ({ id, run = 0 }: Pick<Ended, "id" | "run">): string => `${id} ${run}`

/** Why instances ended, with the line of their log that names the failure. Each log is read once. */
export class ExitReasons {
  readonly #dir: string
  readonly #secrets: Pick<InstanceSecrets, "maskOf">
  readonly #lines = new Map<string, string>()

  constructor(dir: string, secrets: Pick<InstanceSecrets, "maskOf">) {
    this.#dir = dir
    this.#secrets = secrets
  }

  /** `all`: every instance on this server; results of all others are dropped. */
  async readLogs(all: readonly Ended[]): Promise<void> {
    const ended = all.filter(({ state, exit }) => state === "ended" && exit && exit.code !== 0 && !exit.lost)
    const ids = new Set(ended.map(keyOf))
    for (const id of this.#lines.keys()) if (!ids.has(id)) this.#lines.delete(id)
    for (const one of ended)
      if (!this.#lines.has(keyOf(one)))
        this.#lines.set(keyOf(one), await this.#lineOf(one.id).catch(() => noOutput))
  }

  /** The journal cannot be edited, so a log that cannot be masked is not quoted. */
  async #lineOf(id: string): Promise<string> {
    const mask = await this.#secrets.maskOf(id)
    return mask ? failingLine(logPath(this.#dir, id), mask) : noOutput
  }

  /** Undefined if the log adds nothing. */
  of({ exit, ...one }: Omit<Ended, "state">): string | undefined {
    const line = this.#lines.get(keyOf(one))
    return exit && line !== undefined && line !== noOutput ? `${exit.because}: ${line}` : undefined
  }
}
