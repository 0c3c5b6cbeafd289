import type { Clock } from "../../../ports/clock.ts"
import type { HealthCommand } from "../../../ports/compute.ts"
import type { Containers, ExecResult, ImageHealthCheck } from "../../../ports/containers.ts"

/** Checks that hang and cannot be killed pile up; beyond this many, the container counts as unhealthy. */
const maxRunning = 20

/** Runs the HEALTHCHECK of images, which Podman would run only under systemd. */
export class HealthCommands {
  readonly #containers: Pick<Containers, "exec">
  readonly #clock: Clock
  readonly #running = new Map<string, number>()

  constructor(containers: Pick<Containers, "exec">, clock: Clock) {
    this.#containers = containers
    this.#clock = clock
  }

  /** How many processes of the container this class has started. */
  countIn(container: string): number {
    return this.#running.get(container) ?? 0
  }

  of(container: string, check: ImageHealthCheck, title = "the image's HEALTHCHECK"): HealthCommand {
    return { every: check.every, retries: check.retries, run: () => this.#run(container, check, title) }
  }

  async #run(
    container: string,
    { command, timeout }: ImageHealthCheck,
    title: string,
  ): Promise<string | undefined> {
    const tooSlow = `${title} did not finish within ${timeout / 1_000}s`
    if (this.countIn(container) >= maxRunning) return tooSlow
    this.#count(container, 1)
    const started = this.#containers.exec(container, command)
    const result = started.then(({ ended }) => ended).finally(() => this.#count(container, -1))
    const waiting = new AbortController()
    const expired = started.then(() => this.#clock.sleep(timeout, waiting.signal))
    const ended = await Promise.race([result, expired]).finally(() => waiting.abort())
    if (ended) return problemOf(ended, title)
    await (await started).kill()
    return tooSlow
  }

  #count(container: string, change: number): void {
    const count = this.countIn(container) + change
    if (count === 0) this.#running.delete(container)
    else this.#running.set(container, count)
  }
}

function problemOf({ code, output }: ExecResult, title: string): string | undefined {
  if (code === 0) return undefined
  const line = output.trim().split("\n").at(-1)
  // A longer line is left out, because a secret that is cut in two could not be masked.
  return `${title} exited with code ${code}${line && line.length <= 300 ? `: ${line}` : ""}`
}
