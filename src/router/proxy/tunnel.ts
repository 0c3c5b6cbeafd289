import type { Socket } from "node:net"
import type { WebSocketOutcome } from "../endpoints/websocket-outcome.ts"
import type { ProxyContext, Ticking } from "./proxy-context.ts"
import type { Member } from "./route.ts"

/** Connects a client and an instance; the tunnel counts as in flight until both directions have ended. */
export function openTunnel(
  context: ProxyContext,
  member: Member,
  client: Socket,
  instance: Socket,
  outcome: WebSocketOutcome | undefined,
): void {
  member.counters.inFlight += 1
  const tunnel = new Tunnel(client, instance, outcome, context.lived, context.limits.tunnel, () => {
    member.counters.inFlight -= 1
    member.instance.underWay.leave(onInstance)
    context.underWay.leave(inAll)
  })
  const onInstance = member.instance.underWay.enter(tunnel)
  const inAll = context.underWay.enter(tunnel)
}

/** Two connections after an upgrade: bytes are forwarded both ways, and each direction ends separately. */
class Tunnel implements Ticking {
  readonly kind = "tunnel"
  readonly #client: Socket
  readonly #instance: Socket
  readonly #outcome: WebSocketOutcome | undefined
  readonly #idle: number
  readonly #onEnd: () => void
  readonly #now: () => number
  #deadline: number
  #open = 2

  constructor(
    client: Socket,
    instance: Socket,
    outcome: WebSocketOutcome | undefined,
    now: () => number,
    idle: number,
    onEnd: () => void,
  ) {
    this.#client = client
    this.#instance = instance
    this.#outcome = outcome
    this.#idle = idle
    this.#onEnd = onEnd
    this.#now = now
    this.#deadline = now() + idle
    this.#join(client, instance, "client")
    this.#join(instance, client, "instance")
    client.resume()
    instance.resume()
  }

  tick(now: number): void {
    this.#outcome?.tick(now)
    if (now > this.#deadline) this.cut()
  }

  cut(): void {
    this.#outcome?.ended("router")
    this.#client.destroy()
    this.#instance.destroy()
  }

  #join(from: Socket, to: Socket, side: "client" | "instance"): void {
    from.on("data", (chunk: Buffer) => {
      this.#deadline = this.#now() + this.#idle
      this.#outcome?.data(side, chunk)
      if (!to.destroyed && !to.write(chunk)) from.pause()
    })
    to.on("drain", () => from.resume())
    for (const event of ["end", "error", "close"]) from.on(event, () => this.#outcome?.ended(side))
    from.on("end", () => to.end())
    from.on("error", () => to.destroy())
    from.on("close", (hadError: boolean) => {
      if (hadError || !from.readableEnded) to.destroy()
      this.#open -= 1
      if (this.#open === 0) this.#onEnd()
    })
    if (from.destroyed) queueMicrotask(() => this.cut())
  }
}
