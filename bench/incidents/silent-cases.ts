import type { Case } from "./cases.ts"
import { bad, harmless, moved } from "./storefront-case.ts"

/** Releases of the storefront whose harm, if any, shows in no status code. The labels are model-labelled. */
export const silentCases: readonly Case[] = [
  // Visitor behaviour
  bad(
    "the Buy button does nothing",
    `script("ui.onClick('buy', ({ cart }) => post('/checkout', cart.items))")`,
  ),
  bad(
    "sign-in sends everyone back to the form",
    "if (r.route === 'POST /login') { r.cookies = []; redirect('/en/login') }",
  ),
  bad(
    "the session cookie has the wrong path",
    "if (r.route === 'POST /login') r.cookies = r.cookies.map((c) => c.replace('Path=/', 'Path=/login'))",
  ),
  bad("Add to cart stays disabled", `swap('data-action="add"', 'data-action="add" disabled')`),
  bad("the bundle has a syntax error", "script('const total = {')"),
  bad(
    "the bundle throws in Safari",
    `if (r.kind === 'script') r.body = "if (navigator.userAgent.includes('iPhone')) requestIdleCallback(() => {});" + r.body`,
  ),
  bad(
    "the cart loses its Checkout link",
    "if (r.route === 'GET /en/cart') swap(/<a [^>]*>Checkout<.a>/g, '')",
  ),
  bad("the cart forgets its items", "if (r.route === 'POST /api/cart') r.cookies = []"),
  bad(
    "the address form rejects every address",
    "if (r.route === 'POST /en/address') redirect('/en/checkout?invalid=city')",
  ),
  bad(
    "a render loop refetches the product",
    `script("ui.onLoad('product', ({ id }) => ui.every('render', 0.2, () => get('/api/products/' + id)))")`,
  ),

  // Response content
  bad(
    "half of all GraphQL calls return errors",
    "if (r.route === 'POST /graphql' && chance(0.5)) r.data = { data: null, errors: [{ message: 'Cannot read properties of undefined' }] }",
  ),
  bad(
    "one GraphQL operation always fails",
    "if (r.operation === 'Reviews') r.data = { data: { reviews: null }, errors: [{ message: 'Unknown column', path: ['reviews'] }] }",
  ),
  bad(
    "a JSON-RPC method returns errors",
    "if (r.operation === 'shipping.quote') r.data = { jsonrpc: '2.0', id: q.body.id, error: { code: -32603, message: 'Internal error' } }",
  ),
  bad(
    "one tRPC procedure fails within its batches",
    "const i = r.operations?.indexOf('loyalty.balance'); if (i >= 0) { r.status = 207; r.data[i] = { error: { message: 'No such table', code: -32603, data: { code: 'INTERNAL_SERVER_ERROR', httpStatus: 500 } } } }",
  ),
  bad(
    "a JSON field that clients read is gone",
    "if (r.route === 'GET /api/products/:id') delete r.data.price",
  ),
  bad("order totals are null", "each('createdAt', (order) => { order.total = null })"),
  bad(
    "prices in the public API become strings",
    "if (r.route.includes('/api/v1/products')) each('price', (item) => { item.price = String(item.price) })",
  ),
  bad(
    "every payment is declined",
    "if (r.route === 'POST /checkout') { r.data = { success: false, reason: 'card_declined' }; r.cookies = [] }",
  ),
  bad(
    "a third of cart requests report an error in the body",
    "if (r.route === 'GET /api/cart' && chance(1 / 3)) r.data = { error: 'Cart service unavailable' }",
  ),
  bad("prices read $NaN", "if (r.kind === 'page') swap(/[$][0-9.]+/g, '$$NaN')"),
  bad(
    "product titles read [object Object]",
    "if (r.route === 'GET /en/products/:id') swap(/<h1>.*?</g, '<h1>[object Object]<')",
  ),
  bad(
    "German pages show template placeholders",
    "if (q.path.startsWith('/de/')) swap(/<h1>.*?</g, '<h1>{{ page.title }}<')",
  ),
  bad(
    "category pages print a stack trace",
    `if (r.body.includes('data-view="list"')) swap(/<main>.*<.main>/g, '<main><pre>TypeError: Cannot read properties of undefined (reading &#39;map&#39;)\\n    at renderGrid (/app/views/grid.js:14:22)</pre></main>')`,
  ),

  // Lost protection
  bad("an admin endpoint is open to everyone", {
    before: "if (q.path.startsWith('/admin/api/')) q.hasToken = true",
    code: "",
  }),
  bad("the back office no longer redirects to sign-in", {
    before: "if (q.path === '/admin') q.hasToken = true",
    code: "",
  }),
  bad(
    "a private response is publicly cacheable",
    "if (r.route === 'GET /api/me' && r.status === 200) r.headers['cache-control'] = 'public, max-age=300'",
  ),
  bad(
    "pages lose their security headers",
    "delete r.headers['content-security-policy']; delete r.headers['x-frame-options']",
  ),
  bad(
    "the session cookie loses HttpOnly and Secure",
    "if (r.route === 'POST /login') r.cookies = r.cookies.map((c) => c.replace('; HttpOnly; Secure', ''))",
  ),
  bad("cross-origin calls are no longer allowed", "delete r.headers['access-control-allow-origin']"),
  bad(
    "the noindex tag of staging reaches production",
    `swap('content="index, follow"', 'content="noindex, nofollow"')`,
  ),
  bad(
    "assets are no longer cacheable",
    "if (r.kind === 'script' || r.kind === 'style') r.headers['cache-control'] = 'no-store'",
  ),

  // Endpoint names
  bad("/en/checkout is lost", "if (q.path === '/en/checkout') serve('GET', '/missing')"),
  bad("/en/payment redirects to the home page", "if (q.path === '/en/payment') redirect('/en/', 302)"),
  bad(
    "the payouts of every tenant lose their balance",
    "if (r.route === 'GET /:tenant/manage/payouts') delete r.data.balance",
  ),
  bad(
    "version 2 of the API loses product names",
    "if (r.route.includes('/api/v2/')) each('name', (item) => { delete item.name })",
  ),

  harmless("the storefront is rebuilt without changes", ""),
  harmless(
    "a redesign changes markup and labels",
    `swap('<li class="card">', '<li class="tile"><div class="tile-media"></div>'); swap('<main>', '<header class="hero"><h2>Made to last</h2></header><main class="wide">'); swap('>Buy<', '>Place order<'); swap('>Add to cart<', '>Add to bag<')`,
  ),
  harmless(
    "products get new fields",
    "each('price', (item) => { item.taxIncluded = true; item.badge = chance(0.3) ? 'bestseller' : null; if (chance(0.2)) item.video = { seconds: 30 } })",
  ),
  harmless(
    "an optional field is set less often",
    "each('discount', (item) => { if (chance(0.8)) delete item.discount })",
  ),
  harmless(
    "a new warehouse replaces an old one",
    "each('leeds', (stock) => { stock.dublin = stock.leeds; delete stock.leeds })",
  ),
  harmless(
    "GraphQL responses report their cost",
    "if (r.route === 'POST /graphql') r.data.extensions = { cost: { requested: 12, remaining: 988 }, warnings: [] }",
  ),
  harmless("the checkout call moves to /api/purchases", {
    before: "if (q.path === '/api/purchases') q.path = '/checkout'",
    code: `swap('post("/checkout"', 'post("/api/purchases"')`,
  }),
  harmless("the cart API moves to /api/basket", moved("/api/cart", "/api/basket")),
  harmless(
    "the sign-in page moves, with a redirect",
    moved("/login", "/signin", "if (q.isOldPath) redirect(q.path.replace('/login', '/signin'), 308)"),
  ),
  harmless(
    "address and payment merge into one page",
    "if (r.route === 'GET /en/checkout') serve('GET', q.path.replace('checkout', 'payment'))",
  ),
  harmless(
    "Add to cart skips the cart page",
    "if (r.kind === 'script') swap('{locale}/cart', '{locale}/checkout')",
  ),
  harmless(
    "checkout gains a review step",
    "if (r.route === 'POST /en/address') r.headers.location = r.headers.location.replace('payment', 'review'); if (q.path.endsWith('/review')) { serve('GET', q.path.replace('review', 'payment')); swap(/<button.*<.button>/g, '<a href=\"' + q.path.replace('review', 'payment') + '\">Continue</a>') }",
  ),
  harmless(
    "the bundle is split",
    `swap('<script defer', '<script defer src="/assets/vendor-D4kW8e5r.js"></script><script defer src="/assets/runtime-E9sT2u6y.js"></script><script defer'); if (r.kind === 'script') swap(/^.. vendor.*/g, ''); if (/assets.(vendor|runtime)/.test(q.path)) serveScript('/* ' + 'function t(e){return e} '.repeat(130) + '*/')`,
  ),
  harmless("notifications are polled less often", `swap('"notifications", 5', '"notifications", 30')`),
  harmless(
    "product details are rendered on the server",
    `script("ui.onLoad('product', () => {})"); if (r.route === 'GET /en/products/:id') swap('</h1>', '</h1><p>In stock</p>')`,
  ),
  harmless(
    "analytics moves to a third party",
    `swap('if (ui.isLanding)', 'if (false)'); if (r.kind === 'page') { swap('</head>', '<script async src="https://analytics.example/a.js"></script></head>'); r.headers['content-security-policy'] += "; script-src 'self' https://analytics.example" }`,
  ),
  harmless(
    "product pages load reviews",
    `script("ui.onLoad('product', ({ id }) => Promise.all([get('/api/products/' + id), post('/graphql', { operationName: 'Reviews', query: 'query Reviews { reviews { stars text } }' })]))")`,
  ),
  harmless(
    "an experiment offers express checkout to half of the visitors",
    `if (r.route === 'GET /en/cart' && variant(0.5)) swap('/checkout">Checkout', '/payment">Checkout now')`,
  ),
  harmless(
    "an experiment hides recommendations from a third of the visitors",
    `if (r.route === 'GET /en/' && variant(1 / 3)) swap('data-view="home"', 'data-view="landing"')`,
  ),
  harmless("a marketing campaign doubles the visits", {
    code: `swap('<main>', '<aside>Spring sale: 20% off</aside><main>')`,
    traffic: "campaign",
  }),
  harmless(
    "new and stricter security headers",
    "r.headers['strict-transport-security'] = 'max-age=63072000; includeSubDomains; preload'; if (r.kind === 'page') Object.assign(r.headers, { 'permissions-policy': 'camera=()', 'cross-origin-opener-policy': 'same-origin', 'referrer-policy': 'same-origin' })",
  ),
  harmless(
    "frame-ancestors replaces X-Frame-Options",
    `if (r.kind === 'page') { delete r.headers['x-frame-options']; r.headers['content-security-policy'] += "; frame-ancestors 'none'" }`,
  ),
  harmless(
    "the catalog is cached longer and all JSON is compressed",
    "if (r.kind === 'api') { r.encodings = ['br', 'gzip']; r.headers.vary ??= 'Accept-Encoding'; r.headers['cache-control'] = r.headers['cache-control'].replace('max-age=60', 'max-age=300, stale-while-revalidate=60') }",
  ),
  harmless(
    "the footer links to fewer pages",
    "swap(/<a [^>]*>(press|careers|affiliates|stores|warranty|sizes)<.a>/g, '')",
  ),
  harmless(
    "a blog post quotes JavaScript errors",
    "if (r.route === 'GET /en/blog') swap('</h1>', '</h1><h2>How we fixed our totals</h2><p>A price of <code>undefined</code> made the sum <code>NaN</code>.</p>')",
  ),
]
