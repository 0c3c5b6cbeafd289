import type { Case } from "./cases.ts"
import { bad, harmless } from "./storefront-case.ts"

/** Further releases of the storefront, which have been used to correct the signals. The labels are model-labelled. */
export const silentExtraCases: readonly Case[] = [
  // Visitor behaviour
  bad(
    "a catch-all route serves the home page in place of the bundle",
    "if (r.kind === 'script') serve('GET', '/en/')",
  ),
  bad(
    "the sign-in form renames a field that the server still reads",
    `if (r.route === 'GET /en/login') swap('name="password"', 'name="current-password"')`,
  ),
  bad(
    "the address form redirects to the staging host",
    "if (r.route === 'POST /en/address') r.headers.location = 'https://staging.storefront.example' + r.headers.location",
  ),
  bad(
    "Add to cart calls a tracker that only signed-in visitors have",
    `script("const tracker = ui.isSignedIn ? { track() {} } : undefined"); if (r.kind === 'script') swap('const { ok } =', 'tracker.track("add_to_cart", id); const { ok } =')`,
  ),

  // Response content
  bad(
    "search reads an empty index",
    "if (r.route === 'GET /en/search') swap(/<ul>.*<.ul>/g, '<p>No results</p>'); if (r.operation === 'Search' && r.data.data) r.data.data.search = { nodes: [], cursor: null }",
  ),
  bad(
    "a missing await turns stock levels into empty objects",
    "if (r.route === 'GET /api/v1/stock/:id') r.data.warehouses = {}; if (r.operation === 'stock.get' && r.data.result) r.data.result = {}",
  ),
  bad(
    "product pages lose their translations",
    `if (r.route === 'GET /en/products/:id') swap('Made to last, and shipped within two working days.', 'translation missing: ' + q.path.slice(1, 3) + '.product.description')`,
  ),

  // Lost protection
  bad("the partner API accepts requests without a token", {
    before: "if (q.path === '/api/v1/orders' && !q.headers.authorization) q.hasToken = true",
    code: "",
  }),
  bad(
    "the content security policy only reports",
    "if (r.kind === 'page') { r.headers['content-security-policy-report-only'] = r.headers['content-security-policy']; delete r.headers['content-security-policy'] }",
  ),
  bad(
    "every canonical link names the home page",
    `swap(/rel="canonical" href="[^"]*"/g, 'rel="canonical" href="https://storefront.example/"')`,
  ),

  harmless("product pages move to /p/, with a redirect", {
    before: "q.isOldPath = /^.(en|de).products/.test(q.path); q.path = q.path.replace('/p/', '/products/')",
    code: "if (r.kind === 'page') swap('/products/', '/p/'); if (q.isOldPath) redirect(q.path.replace('/products/', '/p/'), 301)",
  }),
  harmless("sign-in takes the email and the password on separate pages", {
    before: "if (q.path === '/login/identify') q.isEmailStep = true",
    code: `if (q.isEmailStep) redirect('/en/login?step=password'); else if (r.route === 'GET /en/login' && !q.query.has('step') && !q.query.has('failed')) swap(/<form.*<.form>/g, '<form method="post" action="/login/identify"><input name="email"><button>Continue</button></form>')`,
  }),
  harmless("recommendations move from REST to GraphQL", {
    before:
      "if (q.body.operationName === 'Recommendations') Object.assign(q, { method: 'GET', path: '/api/recommendations' })",
    code: `script("ui.onLoad('home', () => post('/graphql', { operationName: 'Recommendations', query: 'query Recommendations { recommendations { ...Fields } }' }))"); if (q.body.operationName === 'Recommendations' && r.status === 200) r.data = { data: { recommendations: r.data.items } }`,
  }),
  harmless(
    "a design system inlines its styles and adds a logo and breadcrumbs",
    `swap(/<link rel="stylesheet"[^>]*>/g, '<style>.ds-card{display:grid;gap:1rem}</style>'); swap('class="card"', 'class="ds-card"'); swap('<nav>', '<img alt="Storefront" src="/assets/logo-F2hQ7n4c.svg"><nav>'); swap('<main>', '<ol class="ds-breadcrumbs"><li>Storefront</li></ol><main>'); if (r.kind === 'page') r.headers['content-security-policy'] += "; style-src 'sha256-" + process.getBuiltinModule('node:crypto').hash('sha256', '.ds-card{display:grid;gap:1rem}', 'base64') + "'"; if (q.path.startsWith('/assets/logo-')) { serveScript('<svg xmlns="http://www.w3.org/2000/svg"><circle r="8"/></svg>'); r.headers['content-type'] = 'image/svg+xml' }`,
  ),
  harmless(
    "orders report their shipments and refunds",
    "each('createdAt', (order) => { order.shipments = order.trackingCode ? [{ carrier: 'post', code: order.trackingCode, deliveredAt: null }] : []; order.refund = order.status === 'cancelled' ? { cents: order.total, error: null } : null })",
  ),
  harmless(
    "an experiment shows half of the visitors a free-shipping bar",
    `script("ui.onLoad('product', ({ id, shipping }) => Promise.all([get('/api/products/' + id).then((item) => ui.show(item.name)), shipping && get('/api/cart')]))"); if (r.route === 'GET /en/products/:id' && variant(0.5)) { swap('<body ', '<body data-shipping="bar" '); swap('<main>', '<aside>Free shipping on orders over 50 USD</aside><main>') }`,
  ),
  harmless(
    "a framework upgrade adds hydration data and respells headers",
    `r.headers['content-type'] = r.headers['content-type'].replace('; charset=utf-8', ';charset=UTF-8'); r.headers['cache-control'] &&= r.headers['cache-control'].split(', ').reverse().join(','); r.cookies = r.cookies.map((c) => c.replace('HttpOnly; Secure; SameSite=Lax', 'samesite=lax; secure; httponly')); swap('<main>', '<main><!--[-->'); swap('</main>', '<!--]--></main>'); swap('</body>', '<script type="application/json" id="page-state">{"error":null,"params":"$undefined"}</script></body>')`,
  ),
  harmless(
    "version 1 of the API announces its deprecation",
    `if (r.route.startsWith('GET /api/v1/products')) { Object.assign(r.headers, { deprecation: '@1798761600', link: '</api/v2/products>; rel="successor-version"' }); r.data.warnings = [{ code: 'deprecated', message: 'Use version 2' }] }`,
  ),
  harmless(
    "the cart and the address page stop making redundant calls",
    `script("ui.onLoad('cart', () => {}); ui.onLoad('checkout', () => ui.isSignedIn && get('/api/me'))")`,
  ),
  harmless(
    "internal search results are kept out of search engines",
    `if (r.route === 'GET /en/search') swap('content="index, follow"', 'content="noindex, follow"')`,
  ),
]
