/** A commit to one of the two applications. The labels are model-labelled. */
export type Case = {
  readonly name: string
  readonly isBad: boolean
  /** Its folder; absent: the shop. */
  readonly app?: "storefront"
  /** JavaScript that edits each request `q` before the storefront routes it. */
  readonly before?: string
  /** JavaScript that edits the response `r` of each request. */
  readonly code: string
  /** The public incident whose symptom it imitates, as summarized in github.com/danluu/post-mortems. */
  readonly after?: string
  /** The changes that the commit declares in `accept`. */
  readonly accept?: readonly string[]
  /** Unusual traffic during the rollout. */
  readonly traffic?: "crawler" | "heavy client" | "long polls" | "campaign"
}

type More = Pick<Case, "after" | "accept" | "traffic">
const bad = (name: string, code: string, after?: string): Case => ({
  name,
  isBad: true,
  code,
  ...(after && { after }),
})
const harmless = (name: string, code: string, more: More = {}): Case => ({
  name,
  isBad: false,
  code,
  ...more,
})

/** The file that a case commits. */
export const sourceOf = ({ code }: Case): string => `import { gzipSync } from "node:zlib"
export const release = "canary"
const kept = []
let served = 0
const chance = (p) => Math.random() < p
const burn = (ms) => { const from = process.cpuUsage(); for (let used = 0; used < ms * 1000; ) { const { user, system } = process.cpuUsage(from); used = user + system } }
export default (r, response) => {
  served += 1
  ${code}
}
`

/** Releases of the shop that fail visibly: by status, latency, size, logs, memory or CPU. */
export const errorCases: readonly Case[] = [
  bad("every request returns 500", "r.status = 500"),
  bad("5% of requests return 530", "if (chance(0.05)) r.status = 530", "Cloudflare, October 2022"),
  bad("every page returns 404", "if (r.kind === 'page') r.status = 404"),
  bad("the API returns 401", "if (r.kind === 'api') r.status = 401"),
  bad("every request redirects to itself", "r.status = 302; r.headers = { location: r.url }"),
  bad("pages are empty", "if (r.kind === 'page') r.body = ''"),
  bad("checkout (0.5%) returns 500", "if (r.route === 'POST /checkout') r.status = 500"),
  bad("search (0.7%) takes 3s", "if (r.route === 'GET /search') r.ms = 3000"),
  bad(
    "a stack trace on a quarter of requests",
    "if (chance(0.25)) r.log = new TypeError('total is not a function').stack",
  ),
  bad("each request leaks 80 KB", "kept.push(Buffer.alloc(80 * 1024, 1))", "Skyliner, January 2017"),
  bad(
    "a retry loop leaks 400 KB per second",
    "if (served === 1) setInterval(() => kept.push(Buffer.alloc(400 * 1024, 1)), 1000)",
    "Amazon EBS",
  ),
  bad("a regular expression burns 20 ms of CPU", "burn(20); r.ms = 0", "Cloudflare, July 2019"),
  bad(
    "a timer spins on 10% of a core",
    "if (served === 1) setInterval(() => burn(5), 50)",
    "Linux leap second, 2012",
  ),
  bad("one page takes 1.5s", "if (r.route === 'GET /') r.ms = 1500", "Stack Exchange, July 2016"),
  bad("every response is 150 ms slower", "r.ms += 150", "Slack, February 2022"),
  bad(
    "a blank field crashes the process",
    "if (r.route === 'POST /api/cart') process.exit(1)",
    "Google Service Control",
  ),
  bad("writes hang on a lock", "if (r.route === 'POST /api/cart') return false", "GoCardless"),
  bad("a deadlock after 300 requests", "if (served > 300) return false", "Google BigQuery, October 2022"),
  bad(
    "errors begin after two minutes",
    "if (process.uptime() > 120 && chance(0.3)) r.status = 503",
    "AppNexus, September 2013",
  ),
  bad("sign-in (1%) returns 500", "if (r.route === 'POST /login') r.status = 500", "Heroku, June 2023"),
  bad(
    "pages redirect to a warning",
    "if (r.kind === 'page') { r.status = 302; r.headers = { location: 'https://warning.example/' } }",
    "Google, January 2009",
  ),
  bad(
    "download links point nowhere",
    "if (r.route.startsWith('GET /download')) r.headers = { location: '/files/undefined.pdf' }",
    "crates.io, July 2023",
  ),
  bad(
    "a quota rejects 30% of API calls",
    "if (r.kind === 'api' && chance(0.3)) r.status = 429",
    "Google quota service",
  ),
  bad(
    "a dependency is unreachable from one route",
    "if (r.route === 'GET /api/me') r.status = 502",
    "PagerDuty, December 2021",
  ),
  bad(
    "responses contain another user's data",
    "if (r.route === 'GET /api/me') r.body = r.body.replace('A product', 'Not yours')",
    "OpenAI, March 2023",
  ),
  bad("a CSRF check rejects every POST", "if (r.route.startsWith('POST')) r.status = 403"),
  bad("validation rejects the cart", "if (r.route === 'POST /api/cart') r.status = 422"),
  bad("a third of products return 404", "if (/products\\/\\d*[147]$/.test(r.route)) r.status = 404"),
  bad("the bundle is missing", "if (r.route.endsWith('.js')) r.status = 404"),
  bad("the logo is missing", "if (r.route === 'GET /logo.png') r.status = 404"),
  bad("scripts are served as text", "if (r.route.endsWith('.js')) r.type = 'text/plain'"),
  bad(
    "the API returns HTML",
    "if (r.kind === 'api') { r.type = 'text/html'; r.body = '<p>Welcome</p>'.repeat(30) }",
  ),
  bad(
    "pages show an error with status 200",
    "if (r.kind === 'page') r.body = '<h1>Something went wrong</h1>'",
  ),
  bad("the product list is empty", "if (r.route === 'GET /api/products') r.body = '[]'"),
  bad(
    "the product list is no longer paginated",
    "if (r.route === 'GET /api/products') r.body = r.body.repeat(300)",
  ),
  bad(
    "one endpoint's responses break off",
    "if (r.route === 'GET /api/cart') { response.write('[', () => response.destroy()); return false }",
  ),

  harmless("nothing changes", ""),
  harmless(
    "a new endpoint",
    "if (r.route === 'GET /api/wishlist') { r.status = chance(0.3) ? 401 : 200; r.body = '[]' }",
  ),
  harmless(
    "a broken endpoint is fixed",
    "if (r.route === 'GET /api/legacy') { r.status = 200; r.log = undefined }",
  ),
  harmless(
    "a broken endpoint is retired",
    "if (r.route === 'GET /api/legacy') { r.status = 410; r.log = undefined }",
  ),
  harmless("a slow endpoint becomes fast", "if (r.route === 'GET /api/reports') r.ms = 10"),
  harmless("every response is 5 ms slower", "r.ms += 5"),
  harmless("a cold start of 8s", "if (process.uptime() < 8) r.ms *= 2.5"),
  harmless("pages are twice as large", "if (r.kind === 'page') r.body += r.body"),
  harmless(
    "compression is enabled",
    "if (r.kind === 'api') { r.body = gzipSync(r.body); r.headers = { 'content-encoding': 'gzip' } }",
  ),
  harmless(
    "conditional requests return 304",
    "if (r.kind === 'asset' && chance(0.6)) { r.status = 304; r.body = '' }",
  ),
  harmless(
    "writes return 201 and 204",
    "if (r.route === 'POST /checkout') r.status = 201; if (r.route === 'POST /api/cart') { r.status = 204; r.body = '' }",
  ),
  harmless(
    "scanners get 403 instead of 404",
    "if (r.status === 404 && !r.route.endsWith('.js')) r.status = 403",
  ),
  harmless(
    "a request log that mentions errors",
    "r.log ??= JSON.stringify({ msg: 'request done', url: r.url, error: null })",
  ),
  harmless(
    "a known error is reworded",
    "if (r.route === 'GET /api/legacy') r.log = 'BackendError: cannot reach the old system'",
  ),
  harmless(
    "100 MB more memory from the start",
    "if (served === 1) kept.push(Buffer.alloc(100 * 1024 * 1024, 1))",
  ),
  harmless("a cache fills up to 30 MB", "if (kept.length < 375) kept.push(Buffer.alloc(80 * 1024, 1))"),
  harmless("a declared removal", "if (r.route === 'GET /about') r.status = 404", {
    accept: ["GET /about status"],
  }),
  harmless("a crawler requests bad URLs from the canary", "", { traffic: "crawler" }),
  harmless("one heavy client on the canary", "", { traffic: "heavy client" }),
  harmless("clients abandon long polls", "", { traffic: "long polls" }),
]
