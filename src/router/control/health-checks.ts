import { setTimeout as sleep } from "node:timers/promises"
import { checkHealth } from "../../lib/health-check.ts"
import type { HealthTable, PoolTable, RouteTable } from "../../protocol/route-table.ts"
import type { Log } from "../log.ts"

/**
 * `failing`: was healthy before. `unproven`: has never passed a check and gets no requests. `silent`: the
 * failing instances that do not respond at all.
 */
export type HealthMarks = {
  readonly failing: readonly string[]
  readonly unproven: readonly string[]
  readonly silent?: readonly string[]
}

type CheckedInstance = {
  readonly address: string
  readonly release: string | undefined
  readonly protocol: PoolTable["protocol"]
  readonly health: HealthTable
  isProven: boolean
  isWell: boolean
  isSilent: boolean
  /** The number of successive results that contradict the current state. */
  contrary: number
  nextAt: number
  isChecking: boolean
  /** Whether the workers know the result of a check. */
  isChecked: boolean
}

/** The longest wait for first results, in ms; a rollback may be queued behind it. */
const firstCheckLimit = 2_000
/** A check may take longer than this, in ms, but its connection may not: a lost machine must be noticed soon. */
const connectLimit = 1_000

/** Checks the health of instances on routes that ask for it, once for all workers. */
export class HealthChecks {
  readonly #mark: (marks: HealthMarks) => Promise<void>
  readonly #log: Log
  readonly #watched = new Map<string, CheckedInstance>()
  /** Route and ID of instances that serve without checks. They keep their traffic if that route gets checks. */
  #unchecked: ReadonlySet<string> = new Set()
  readonly #timer: NodeJS.Timeout

  constructor(mark: (marks: HealthMarks) => Promise<void>, log: Log) {
    this.#mark = mark
    this.#log = log
    this.#timer = setInterval(() => this.#tick(performance.now()), 50)
  }

  /**
   * Sets the instances to check; resolves once no new one gets requests before it has passed. `served`: they
   * count as healthy until a check fails, since they had traffic before this router started.
   */
  async setRoutes(routes: readonly RouteTable[], served = false): Promise<void> {
    const wanted = new Map<string, Pick<CheckedInstance, "address" | "release" | "protocol" | "health">>()
    const unchecked = new Set<string>()
    const serving = new Set<string>()
    for (const { route, health, pools } of routes)
      for (const { release, protocol, health: own, instances } of pools)
        for (const { id, address } of instances) {
          const key = `${route} ${id}`
          if (this.#unchecked.has(key) && health) serving.add(id)
          if (health) wanted.set(id, { address, release, protocol, health: checkOfPool(health, own) })
          else unchecked.add(key)
        }
    let changed = false
    for (const id of this.#watched.keys()) if (!wanted.has(id)) changed = this.#watched.delete(id) || changed
    for (const [id, { address, release, protocol, health }] of wanted) {
      const known = this.#watched.get(id)
      if (known?.address === address) {
        this.#watched.set(id, { ...known, health })
        continue
      }
      changed = true
      const hadTraffic = served || serving.has(id)
      this.#watched.set(id, {
        address,
        release,
        protocol,
        health,
        isProven: hadTraffic,
        isWell: hadTraffic,
        isSilent: false,
        contrary: 0,
        nextAt: 0,
        isChecking: false,
        isChecked: hadTraffic,
      })
    }
    this.#unchecked = unchecked
    if (changed) await this.#publish()
  }

  /** Waits until each pool with weight has an instance that passed, or all of its instances have failed a check. */
  async awaitFirstChecks(routes: readonly RouteTable[]): Promise<void> {
    const pools = routes.flatMap((route) => route.pools).filter(({ weight }) => weight > 0)
    const isUnknown = ({ instances }: PoolTable): boolean => {
      const all = instances.flatMap(({ id }) => this.#watched.get(id) ?? [])
      return all.some((one) => !one.isChecked) && !all.some((one) => one.isChecked && one.isWell)
    }
    const deadline = performance.now() + firstCheckLimit
    this.#tick(performance.now())
    while (pools.some(isUnknown) && performance.now() < deadline) await sleep(2)
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  async #publish(): Promise<void> {
    const ids = (is: (one: CheckedInstance) => boolean) =>
      [...this.#watched].filter(([, one]) => is(one)).map(([id]) => id)
    await this.#mark({
      failing: ids((one) => one.isProven && !one.isWell),
      unproven: ids((one) => !one.isProven),
      silent: ids((one) => one.isProven && !one.isWell && one.isSilent),
    })
  }

  #tick(now: number): void {
    for (const [id, one] of this.#watched) {
      if (one.isChecking || now < one.nextAt) continue
      one.isChecking = true
      void send(one).then(async (result) => {
        await this.#record(id, one, result)
        const current = this.#watched.get(id)
        if (current?.address === one.address) current.isChecked = true
      })
    }
  }

  async #record(id: string, one: CheckedInstance, result: CheckResult): Promise<void> {
    const well = result === "well"
    const { intervalMs, rise, fall } = one.health
    one.isChecking = false
    // Random intervals spread the checks over instances and routers.
    one.nextAt = performance.now() + intervalMs * (0.9 + 0.2 * Math.random())
    if (this.#watched.get(id)?.address !== one.address) return
    // `setRoutes` may have replaced the record during the check.
    const current = this.#watched.get(id) ?? one
    Object.assign(current, { isChecking: false, nextAt: one.nextAt })
    if (well === current.isWell) {
      current.contrary = 0
      return
    }
    current.contrary += 1
    if (current.contrary < (well ? (current.isProven ? rise : 1) : fall)) return
    current.contrary = 0
    current.isWell = well
    current.isSilent = result === "silence"
    current.isProven ||= well
    this.#log("info", well ? "an instance is healthy" : "an instance is unhealthy", {
      release: current.release,
      instance: id,
    })
    await this.#publish().catch(() => undefined)
  }
}

/** The result of a check: 2xx or 3xx in time, another response, or none. */
type CheckResult = "well" | "unwell" | "silence"

function checkOfPool(ofRoute: HealthTable, own: PoolTable["health"]): HealthTable {
  if (!own) return ofRoute
  return { ...ofRoute, path: own.path, host: own.host, service: own.service, timeoutMs: own.timeout }
}

async function send({ address, protocol, health }: CheckedInstance): Promise<CheckResult> {
  const timeout = new AbortController()
  const [connecting, responding] = [connectLimit, health.timeoutMs].map((ms) =>
    setTimeout(() => timeout.abort(), ms),
  )
  const onConnect = (): void => clearTimeout(connecting)
  try {
    const check = { ...health, address, protocol, userAgent: "immunity-router", ignoresBody: true, onConnect }
    return (await checkHealth(check, timeout.signal)) === undefined ? "well" : "unwell"
  } catch (error) {
    // A refused or reset connection is a response from the machine; only silence leaves requests hanging.
    const { code } = error as NodeJS.ErrnoException
    return code === "ECONNREFUSED" || code === "ECONNRESET" ? "unwell" : "silence"
  } finally {
    clearTimeout(connecting)
    clearTimeout(responding)
  }
}
