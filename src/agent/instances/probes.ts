import type { HealthPolicy, RunPolicy } from "../../core/model/policy.ts"
import { errorText } from "../../lib/error-text.ts"
import { checkHealth, type HealthCheck } from "../../lib/health-check.ts"
import type { Clock } from "../../ports/clock.ts"
import { type ImageHealthParts, imageHealth } from "./image-health.ts"
import { probeTimeout } from "./probe-timeout.ts"

type Checked = Pick<RunPolicy, "health" | "protocol" | "compose">

export type Health = {
  readonly ready: boolean
  readonly everReady: boolean
  readonly failure: string | undefined
  /** Its latest checks got no response at all, as opposed to an error. */
  readonly isUnresponsive?: boolean
}

/** Checks one instance's health regularly; a change of state needs several equal results. */
export class Probe {
  health: Health = { ready: false, everReady: false, failure: undefined }
  readonly #stop = new AbortController()
  /** Behind a rate limiter, checks try an address of their own, and keep the first address that passes. */
  #source: "untried" | "own" | "usual" | undefined
  #missingResponses = 0

  /** `changed` is called whenever the instance becomes ready or stops being ready. */
  constructor(
    address: string,
    run: Checked,
    clock: Clock,
    changed: () => void,
    command: ImageHealthParts["command"] = async () => undefined,
  ) {
    const request = (failsFrom?: number): Promise<string | undefined> =>
      this.#request(address, run, failsFrom)
    const ofGroup = async (): Promise<string | undefined> =>
      // A failure of the container engine says nothing about the instance.
      (await command()
        .then((own) => own?.run())
        .catch(() => undefined)) ?? request(run.health.fromImage && 500)
    const check = run.health.fromImage ? imageHealth({ command, request, clock }) : request
    void this.#run(run.compose ? ofGroup : check, run.health, clock, changed)
  }

  stop(): void {
    this.#stop.abort()
  }

  async #run(
    check: () => Promise<string | undefined>,
    policy: HealthPolicy,
    clock: Clock,
    changed: () => void,
  ): Promise<void> {
    let good = 0
    let bad = 0
    while (!this.#stop.signal.aborted) {
      const problem = await check()
      if (this.#stop.signal.aborted) return
      good = problem === undefined ? good + 1 : 0
      bad = problem === undefined ? 0 : bad + 1
      const ready = this.health.ready ? bad < policy.unhealthy : good >= policy.healthy
      const isUnresponsive = !ready && this.#missingResponses >= policy.unhealthy
      const hasChanged = ready !== this.health.ready
      this.health = { ready, everReady: this.health.everReady || ready, failure: problem, isUnresponsive }
      if (hasChanged) changed()
      // A new instance is checked more often, so that it can serve sooner.
      const pause = this.health.everReady || policy.runs ? policy.every : Math.min(policy.every, 100)
      await clock.sleep(pause, this.#stop.signal)
    }
  }

  /** The problem in a few words; undefined when the instance is healthy. */
  async #request(
    address: string,
    { health, protocol }: Checked,
    failsFrom?: number,
  ): Promise<string | undefined> {
    // An instance without a health check only has to run, and its probe stops when it ends.
    if (health.runs) return undefined
    const { signal, cancel } = probeTimeout(health.timeout)
    try {
      const problem = await this.#send(
        { ...health, address, protocol, failsFrom, userAgent: "immunity-probe" },
        signal,
      )
      this.#missingResponses = 0
      return problem
    } catch (error) {
      this.#missingResponses += 1
      const name = protocol === "grpc" ? "the gRPC health check" : health.path
      return signal.aborted ? `${name} did not respond within ${health.timeout}ms` : errorText(error)
    } finally {
      cancel()
    }
  }

  async #send(check: HealthCheck, signal: AbortSignal): Promise<string | undefined> {
    const onRateLimit = (): void => {
      this.#source ??= "untried"
    }
    if (this.#source !== "untried")
      return checkHealth({ ...check, onRateLimit, hasOwnAddress: this.#source === "own" }, signal)
    if ((await checkHealth({ ...check, hasOwnAddress: true }, signal).catch(errorText)) === undefined) {
      this.#source = "own"
      return undefined
    }
    signal.throwIfAborted()
    const problem = await checkHealth(check, signal)
    if (problem === undefined) this.#source = "usual"
    return problem
  }
}
