import type { Socket } from "node:net"
import type { RepeatOrder, RepeatOutcome } from "../../core/model/repeats.ts"
import { isDenied } from "../../core/responses/copied.ts"
import { typeFeature } from "../endpoints/response-features.ts"
import type { ResponseHead } from "../http/response-head.ts"
import type { KeptRead } from "../usage/kept-reads.ts"
import type { Instance } from "./instance.ts"
import type { ProxyContext } from "./proxy-context.ts"
import type { Route } from "./route.ts"

const pairsPerRound = 4
const timeoutMs = 5_000

/**
 * Begins the round of repeats in a route's table, unless it has begun already or another process has the request. The
 * responses are discarded, and counted nowhere.
 */
export function followRepeats(context: ProxyContext, route: Route): void {
  const order = route.table.repeat
  const kept = route.counters.endpoints.usage?.keptReads
  const read = order && kept?.get(order.request)
  if (!order || !kept || !read || order.round === kept.round) return
  const { round } = order
  kept.round = round
  void runRound(context, route, order, read).then((outcome) => {
    if (kept.round === round) kept.result = { round, outcome }
  })
}

/** Stops at the first exception. The order within a pair is random, so that a passing outage favours neither side. */
async function runRound(
  context: ProxyContext,
  route: Route,
  order: RepeatOrder,
  read: KeptRead,
): Promise<RepeatOutcome> {
  if (isDenied(order.deny, read.request.target)) return "unusable"
  const pools = [order.failing, order.working].filter((pool) => pool !== undefined)
  for (let pair = 0; pair < pairsPerRound; pair++)
    for (const pool of Math.random() < 0.5 ? pools : pools.toReversed()) {
      // The table may have withdrawn the order, as for a hotfix.
      const isWanted = route.table.repeat?.round === order.round
      const member = isWanted && route.memberOf(pool, context.coarse(), { key: "", instance: read.instance })
      if (!member) return "unusable"
      const response = await send(context, member.instance, read)
      const outcome = pool === order.failing ? outcomeOnFailing(response) : outcomeOnWorking(response, order)
      if (outcome !== "expected") return outcome
    }
  return "expected"
}

function outcomeOnFailing(response: ResponseHead | undefined): RepeatOutcome {
  if (response?.status === 500) return "expected"
  return response?.status === 200 ? "recovered" : "unusable"
}

function outcomeOnWorking(response: ResponseHead | undefined, { type }: RepeatOrder): RepeatOutcome {
  if (!response || response.status >= 500) return "shared"
  return response.status === 200 && typeFeature(response) === type ? "expected" : "unusable"
}

/** Resolves to the head of the response, or to undefined unless all of it arrives in time. */
function send(context: ProxyContext, instance: Instance, read: KeptRead): Promise<ResponseHead | undefined> {
  const upstream = instance.mirrorConnections.acquire("none", context.now())
  const origin = { ...read.origin, requestId: context.requestId(), isMirrored: true }
  const { promise, resolve } = Promise.withResolvers<ResponseHead | undefined>()
  const timer = setTimeout(resolve, timeoutMs)
  const ignore = (): void => undefined
  let response: ResponseHead | undefined
  upstream.use(
    {
      connected() {
        upstream.request.begin(read.request, origin)
        upstream.flush()
      },
      head(head: ResponseHead) {
        response = head
      },
      ended: () => resolve(response),
      upgraded(head: ResponseHead, socket: Socket) {
        socket.on("error", ignore).destroy()
        resolve(head)
      },
      failed: () => resolve(undefined),
      interim: ignore,
      content: ignore,
      drained: ignore,
      flush: ignore,
    },
    read.request.method,
  )
  return promise.finally(() => {
    clearTimeout(timer)
    upstream.destroy()
  })
}
