import type { Clock } from "../../../ports/clock.ts"
import type { HealthCommand } from "../../../ports/compute.ts"
import type { Containers, ExecResult, ImageHealthCheck } from "../../../ports/containers.ts"

/** Runs the HEALTHCHECK of images, which Podman would run only under systemd. At most one per container. */
export class HealthCommands {
  readonly #containers: Pick<Containers, "exec">
  readonly #clock: Clock
  readonly #running = new Set<string>()

  constructor(containers: Pick<Containers, "exec">, clock: Clock) {
    this.#containers = containers
    this.#clock = clock
  }

  /** Whether the container has a process that this class started. */
  isRunning(container: string): boolean {
    return this.#running.has(container)
  }

  of(container: string, check: ImageHealthCheck): HealthCommand {
    return { every: check.every, retries: check.retries, run: () => this.#run(container, check) }
  }

  async #run(container: string, { command, timeout }: ImageHealthCheck): Promise<string | undefined> {
    const tooSlow = `the image's HEALTHCHECK did not finish within ${timeout / 1_000}s`
    if (this.#running.has(container)) return tooSlow
    this.#running.add(container)
    const started = this.#containers.exec(container, command)
    const result = started.then(({ ended }) => ended).finally(() => this.#running.delete(container))
    const waiting = new AbortController()
    const expired = started.then(() => this.#clock.sleep(timeout, waiting.signal)).then(() => tooSlow)
    return Promise.race([result.then(problemOf), expired]).finally(() => waiting.abort())
  }
}

function problemOf({ code, output }: ExecResult): string | undefined {
  if (code === 0) return undefined
  const line = output.trim().split("\n").at(-1)
  // A longer line is left out, because a secret that is cut in two could not be masked.
  return `the image's HEALTHCHECK exited with code ${code}${line && line.length <= 300 ? `: ${line}` : ""}`
}
