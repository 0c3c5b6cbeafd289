import type { RouteTable } from "../../protocol/route-table.ts"

/**
 * Gives a canary the first browser that opens a page while it has none. By weight alone, a step among three users would
 * often pass without a single request.
 */
export class FirstUser {
  readonly pool: string
  #hasUser = false
  #browser: string | undefined

  /** Undefined unless a canary shares the traffic. An address or a header may stand for all users, so neither is moved. */
  static of(
    { pools, stable, sticky, usage }: RouteTable,
    known: FirstUser | undefined,
  ): FirstUser | undefined {
    const serving = pools.filter(({ weight }) => weight > 0)
    const canary = serving.length === 2 ? serving.find(({ pool }) => pool !== stable) : undefined
    if (!canary || !usage || sticky.by === "address" || sticky.by === "header") return undefined
    return known?.pool === canary.pool ? known : new FirstUser(canary.pool)
  }

  private constructor(pool: string) {
    this.pool = pool
  }

  /** False once the weights have given the canary a browser, so that no further request needs to be examined. */
  get isNeeded(): boolean {
    return !this.#hasUser || this.#browser !== undefined
  }

  /**
   * Whether the canary gets this page, which the weights give to `pool`. `browser` comes from a cookie, because an address
   * may stand for a whole office.
   */
  takes(browser: string, pool: string | undefined): boolean {
    if (!this.#hasUser && pool !== this.pool) this.#browser = browser
    this.#hasUser = true
    return browser === this.#browser
  }
}
