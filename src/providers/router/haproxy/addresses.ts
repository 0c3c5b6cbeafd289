import { createServer } from "node:net"
import type { RouteSpec } from "../../../core/state/effects.ts"
import { allFrontends, type RoutingState, withTable } from "./routing-state.ts"

export type AddressLookup =
  | { readonly kind: "found"; readonly addresses: ReadonlyMap<string, string> }
  | { readonly kind: "in-use"; readonly because: string }

/** The addresses for the routes of a table: existing ones stay, and port 0 becomes a free port. */
export async function addressesFor(
  routing: RoutingState,
  app: string,
  routes: readonly RouteSpec[],
): Promise<AddressLookup> {
  const mine = new Set((routing.apps[app]?.routes ?? []).map((route) => route.route))
  const next = withTable(routing, { app, epoch: 0, generation: 0 }, routes, new Map())
  const ours = new Map(Object.entries(routing.doors).map(([route, { address }]) => [address, route]))
  const held = new Set(allFrontends(routing).map((frontend) => frontend.address))
  const addresses = new Map<string, string>()
  for (const { route, listen } of routes) {
    const number = next.doors[route]?.number
    const known = allFrontends(routing).find((frontend) => frontend.number === number)
    const address = known?.listen === listen ? known.address : await free(listen, [...addresses.values()])
    const owner = ours.get(address)
    const foreign = owner !== undefined && !mine.has(owner) ? owner : undefined
    const twice = [...addresses].find(([, other]) => other === address)?.[0]
    if (twice ?? foreign)
      return inUse(`${route} cannot listen on ${address}: it is in use by ${twice ?? foreign}`)
    // An address that one of our frontends holds can move to another within HAProxy.
    const problem = !held.has(address) ? await problemAt(address) : undefined
    if (problem !== undefined) return inUse(`${route} cannot listen on ${address}: ${problem}`)
    addresses.set(route, address)
  }
  return { kind: "found", addresses }
}

async function free(listen: string, taken: readonly string[]): Promise<string> {
  if (!listen.endsWith(":0")) return listen
  const host = listen.slice(0, -2)
  for (;;) {
    const port = await new Promise<number>((resolve, reject) => {
      const server = createServer()
      server.once("error", reject)
      server.listen(0, host, () => {
        const address = server.address()
        server.close(() => resolve(typeof address === "object" && address ? address.port : 0))
      })
    })
    if (!taken.includes(`${host}:${port}`)) return `${host}:${port}`
  }
}

/** Why an address cannot be used; HAProxy itself would report that in its log alone. */
const problemAt = (address: string): Promise<string | undefined> =>
  new Promise((resolve) => {
    const [host, port] = address.split(":")
    const server = createServer()
    server.once("error", (error: NodeJS.ErrnoException) =>
      resolve(error.code === "EADDRINUSE" ? "it is in use by another program" : error.message),
    )
    server.listen(Number(port), host, () => server.close(() => resolve(undefined)))
  })

const inUse = (because: string): AddressLookup => ({ kind: "in-use", because })
