import { cartOf, order, product, someId, someProducts, stockOf } from "./catalog.js"
import { cookie, json, refusal } from "./responses.js"

const shared = "public, max-age=60"
const gzipped = (response) => ({ ...response, encodings: ["gzip"] })
const withSession = (handle) => (q) => (q.user ? handle(q) : refusal(401, "unauthenticated"))
const withToken = (handle) => (q) => (q.hasToken ? handle(q) : refusal(401, "unauthenticated"))
const orders = (q) => Array.from({ length: Math.floor(q.random() * 5) }, () => order(q))
const crossOrigin = (q, response) => ({
  ...response,
  headers: { ...response.headers, "access-control-allow-origin": q.headers.origin ?? "*", vary: "Origin" },
})

const queries = {
  Product: (q) => ({ product: product(someId(q)) }),
  Search: (q) => ({ search: { nodes: someProducts(q, 4), cursor: q.random() < 0.3 ? null : "b2Zmc2V0" } }),
  Reviews: (q) => ({
    reviews: [{ stars: 1 + (someId(q) % 5), text: q.random() < 0.4 ? null : "Fits well" }],
  }),
}
const methods = {
  "stock.get": (q) => ({ warehouses: stockOf(someId(q)) }),
  "shipping.quote": (q) => ({ carrier: "post", cents: 300 + someId(q), days: 2 }),
}
const procedures = {
  "user.profile": (q) => ({ name: `Customer ${someId(q)}`, phone: q.random() < 0.5 ? null : "555-0100" }),
  "loyalty.balance": (q) => ({ points: someId(q), tier: "silver" }),
  "wishlist.list": (q) => someProducts(q, someId(q) % 3),
}

const catalog = (version) => ({
  [`GET /api/${version}/products`]: (q) => {
    const items = someProducts(q, 10).map((item) => ({
      ...item,
      href: `/api/${version}/products/${item.id}`,
    }))
    return gzipped(json({ items, total: 900, next: q.random() < 0.2 ? null : "b2Zmc2V0" }, shared))
  },
  [`GET /api/${version}/products/:id`]: (q) => json(product(q.id), shared),
})

export const api = {
  "GET /api/products/:id": (q) => gzipped(json({ ...product(q.id), stock: stockOf(q.id) }, shared)),
  "GET /api/recommendations": (q) => gzipped(json({ items: someProducts(q, 4) })),
  "GET /api/cart": (q) => {
    const items = Object.fromEntries(cartOf(q).map((id) => [id, { quantity: 1, price: product(id).price }]))
    return json({ items, count: cartOf(q).length, coupon: q.random() < 0.1 ? "SPRING" : null })
  },
  "POST /api/cart": (q) => ({
    ...json({ ok: true, count: cartOf(q).length + 1 }),
    cookies: [cookie("cart", [...cartOf(q), q.body.id].join("-"))],
  }),
  "POST /checkout": (q) =>
    q.random() < 0.08
      ? json({ success: false, reason: "card_declined" })
      : { ...json({ success: true, order: order(q) }), cookies: [cookie("cart", "")] },
  "GET /api/me": withSession((q) =>
    json({ id: q.user, email: `${q.user}@example.com`, newsletter: q.random() < 0.3 }),
  ),
  "GET /api/orders": withSession((q) => json({ orders: orders(q) })),
  "GET /api/notifications": withSession((q) => json({ unread: Math.floor(q.random() * 1.3) })),
  "POST /collect": () => ({ kind: "beacon", status: 204 }),

  ...catalog("v1"),
  ...catalog("v2"),
  "GET /api/v1/orders": withToken((q) => gzipped(json({ orders: [order(q), ...orders(q)] }))),
  "OPTIONS /api/v1/stock/:id": (q) =>
    crossOrigin(q, {
      kind: "preflight",
      status: 204,
      headers: { "access-control-allow-methods": "GET", "access-control-allow-headers": "x-widget" },
    }),
  "GET /api/v1/stock/:id": (q) => crossOrigin(q, json({ id: q.id, warehouses: stockOf(q.id) }, shared)),
  "GET /:tenant/manage/inventory": withToken((q) => json({ count: someId(q), items: someProducts(q, 3) })),
  "GET /:tenant/manage/payouts": withToken((q) => json({ balance: 100 * someId(q), currency: "USD" })),
  "GET /admin/api/customers": withToken((q) =>
    json({
      customers: { [`u${someId(q)}@example.com`]: { orders: someId(q) % 9, blocked: q.random() < 0.05 } },
    }),
  ),

  "POST /graphql": (q) => {
    const operation = q.body.operationName
    const failure = {
      data: null,
      errors: [{ message: "The request timed out", extensions: { code: "TIMEOUT" } }],
    }
    return {
      ...gzipped(json(q.random() < 0.02 || !queries[operation] ? failure : { data: queries[operation](q) })),
      operation,
    }
  },
  "POST /rpc": (q) => {
    const { id, method } = q.body
    const outcome =
      q.random() < 0.02 ? { error: { code: -32602, message: "Unknown SKU" } } : { result: methods[method](q) }
    return { ...json({ jsonrpc: "2.0", id, ...outcome }), operation: method }
  },
  "GET /trpc": (q) => {
    const operations = q.path.slice("/trpc/".length).split(",")
    if (!q.user && !q.hasToken) return refusal(401, "unauthenticated")
    return { ...json(operations.map((name) => ({ result: { data: procedures[name](q) } }))), operations }
  },
}
