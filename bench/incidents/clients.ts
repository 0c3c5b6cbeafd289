import type { Network, Response } from "./browser.ts"
import { chance, oneOf, someAgent, someId } from "./chance.ts"
import { regulars, visit } from "./visitors.ts"

export type Client = {
  /** Arrivals per second when the total is 20 requests per second. */
  readonly arrivals: number
  readonly run: (network: Network) => Promise<unknown>
}

type Headers = Readonly<Record<string, string>>

const token = { authorization: "Bearer partner-token" }
const tenants = ["north", "blue", "oak", "urban", "little", "wild"].flatMap((first) =>
  ["goods", "crafts", "supply", "studio", "market"].map((second) => `${first}-${second}`),
)
const probes = [
  "/admin",
  "/admin/api/customers",
  "/api/v1/orders",
  "/api/orders",
  "/en/account",
  "/oak-goods/manage/payouts",
  "/.env",
  "/wp-login.php",
]

/** Everything that calls the storefront. */
export const clients: Readonly<Record<string, Client>> = {
  visitors: { arrivals: 2.1, run: (network) => visit(network, regulars) },
  catalog: {
    arrivals: 0.35,
    run: async (network) => {
      const { body } = await call(network, `/api/${chance(0.6) ? "v1" : "v2"}/products?page=${someId() % 9}`)
      const href = /"href":"(\/[^"]+)"/.exec(body)?.[1]
      if (href) await call(network, href)
    },
  },
  partners: {
    arrivals: 0.35,
    run: (network) =>
      call(network, chance(0.7) ? "/api/v1/orders" : "/admin/api/customers", chance(0.95) ? token : {}),
  },
  tenants: {
    arrivals: 0.4,
    run: (network) =>
      call(network, `/${oneOf(tenants)}/manage/${chance(0.6) ? "inventory" : "payouts"}`, token),
  },
  graphql: {
    arrivals: 0.7,
    run: (network) => {
      const name = oneOf(["Product", "Product", "Search", "Reviews"]) ?? ""
      const query = `query ${name}($id: ID) { ${name.toLowerCase()}(id: $id) { ...Fields } }`
      return call(network, "/graphql", {}, { operationName: name, query, variables: { id: someId() } })
    },
  },
  jsonRpc: {
    arrivals: 0.45,
    run: (network) => {
      const method = chance(0.65) ? "stock.get" : "shipping.quote"
      return call(network, "/rpc", token, { jsonrpc: "2.0", id: someId(), method, params: { sku: someId() } })
    },
  },
  trpc: {
    arrivals: 0.3,
    run: (network) => {
      const batch = oneOf([
        "user.profile,loyalty.balance",
        "wishlist.list",
        "loyalty.balance,wishlist.list,user.profile",
      ])
      return call(network, `/trpc/${batch}?batch=1&input=%7B%7D`, token)
    },
  },
  widget: { arrivals: 0.2, run: callAcrossOrigins },
  crawler: { arrivals: 0.1, run: crawl },
  scanner: {
    arrivals: 0.5,
    run: (network) => call(network, oneOf(probes) ?? "", { "user-agent": someAgent("Mozilla/5.0 zgrab") }),
  },
}

function call(network: Network, url: string, headers: Headers = {}, data?: object): Promise<Response> {
  return network.send({
    method: data ? "POST" : "GET",
    url,
    headers: {
      "user-agent": someAgent("okhttp"),
      accept: "*/*",
      "accept-encoding": "gzip",
      ...(data && { "content-type": "application/json" }),
      ...headers,
    },
    body: data ? JSON.stringify(data) : "",
  })
}

/** A widget on another site. Its browser sends the request only if the preflight allows it. */
async function callAcrossOrigins(network: Network): Promise<void> {
  const [url, origin] = [`/api/v1/stock/${someId()}`, "https://partner.example"]
  const headers = {
    "user-agent": someAgent("Mozilla/5.0 Chrome"),
    origin,
    referer: `${origin}/`,
    "sec-fetch-dest": "empty",
    "sec-fetch-mode": "cors",
    "sec-fetch-site": "cross-site",
  }
  const preflight = await network.send({
    method: "OPTIONS",
    url,
    headers: {
      ...headers,
      "access-control-request-method": "GET",
      "access-control-request-headers": "x-widget",
    },
    body: "",
  })
  if ([origin, "*"].includes(String(preflight.headers["access-control-allow-origin"])))
    await call(network, url, { ...headers, "x-widget": "stock" })
}

/** Follows a few links, without cookies or assets. */
async function crawl(network: Network): Promise<void> {
  const headers = { "user-agent": "Mozilla/5.0 (compatible; ExampleBot/2.1)", accept: "text/html" }
  let url = chance(0.1) ? "/robots.txt" : "/en/"
  for (let pages = 0; pages < 4; pages++) {
    const { body, headers: received } = await call(network, url, headers)
    url = String(received.location ?? oneOf([...body.matchAll(/<a [^>]*?href="(\/[^"]*)"/g)])?.[1] ?? "/en/")
    if (!url.startsWith("/")) return
    await network.sleep(1_000)
  }
}
