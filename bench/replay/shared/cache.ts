import type { VirtualProcess } from "../virtual/process.ts"
import { elapsed } from "../virtual/time.ts"

type Word = string | number

/** A model of Redis with the service's commands and its one queue. */
export class Cache {
  readonly #values = new Map<string, { readonly value: string; readonly expiresAt: number }>()
  readonly #jobs: string[] = []

  set(key: string, value: string, forMs = Number.POSITIVE_INFINITY): void {
    this.#values.set(key, { value, expiresAt: elapsed() + forMs })
  }

  /** The service's module `redis.ts` for one process. */
  clientFor(owner: VirtualProcess): object {
    const send = async (...words: readonly Word[]): Promise<string | undefined> => {
      await owner.sleep(0.3 + 0.4 * Math.random())
      return this.#execute(words.map(String))
    }
    return {
      Redis: function Redis() {
        owner.connections += 1
        return { send }
      },
    }
  }

  #execute([command, key = "", value = "", , seconds]: readonly string[]): string | undefined {
    switch (command) {
      case "GET": {
        const entry = this.#values.get(key)
        return entry && elapsed() < entry.expiresAt ? entry.value : undefined
      }
      case "SET":
        this.set(key, value, 1_000 * Number(seconds))
        return "OK"
      case "RPUSH":
        return String(this.#jobs.push(value))
      case "LPOP":
        return this.#jobs.shift()
      default:
        throw new Error(`the model of Redis has no command ${command}`)
    }
  }
}
