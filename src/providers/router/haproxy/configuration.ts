import { join } from "node:path"
import { assetExtensions } from "../../../core/model/word-lists.ts"
import { routerHealthPath } from "../../../protocol/router-paths.ts"
import { checkRules, serverOptions } from "./checks.ts"
import { clientRules, forwardedRules } from "./forwarded.ts"
import { type Hold, holdProgram, holdRules } from "./holding.ts"
import { logFormat } from "./log-line.ts"
import { allFrontends, backendOf, type Frontend, type RoutingState } from "./routing-state.ts"
import { firstField, holdField, poolRowsOf, poolsFile, rowsFile, rowsOf } from "./rows.ts"
import { defaultLimits, type Limits } from "./settings.ts"
import { strictResponseRules, strictRules, unnamingProgram } from "./strict.ts"
import { tlsFile } from "./tls.ts"

/** The parameters of HAProxy's configuration besides the routing state. */
export type Setup = {
  readonly dir: string
  /** Users connect with TLS; the certificate is in the folder. */
  readonly secure: boolean
  /**
   * Whether HAProxy has Lua, which is needed to hold requests during a swap and to remove fields that
   * Connection names.
   */
  readonly lua: boolean
  readonly limits: Limits
}

const luaFile = (dir: string): string => join(dir, "immunity.lua")
export const logSocket = (dir: string): string => join(dir, "feed.sock")
const nextSocket = (dir: string, { number }: Frontend): string => join(dir, `next${number}.sock`)
/** The description that a running HAProxy reports: the structure with which it was started. */
export const descriptionOf = ({ structure }: RoutingState, { secure, lua, limits }: Setup): string => {
  const own = limits === defaultLimits ? "" : `-${Object.values(limits).join("-")}`
  return `structure-${structure}${secure ? "-tls" : ""}${lua ? "-lua" : ""}${own}`
}

/** HAProxy's configuration files by path; the runtime socket applies the same content while it runs. */
export function filesOf(
  routing: RoutingState,
  setup: Setup,
  holds: readonly Hold[],
  now: number,
): Readonly<Record<string, string>> {
  const { dir } = setup
  return {
    [rowsFile(dir)]: rowsOf(routing, holds, now),
    [poolsFile(dir)]: poolRowsOf(routing),
    ...(setup.lua ? { [luaFile(dir)]: `${holdProgram(rowsFile(dir))}\n${unnamingProgram}` } : {}),
    [join(dir, "haproxy.cfg")]: configuration(routing, setup),
  }
}

const configuration = (routing: RoutingState, setup: Setup): string =>
  [
    ...global(routing, setup),
    ...defaults,
    ...allFrontends(routing).flatMap((frontend) => frontendLines(frontend, routing.secret, setup)),
    ...nobody,
    ...clients,
    ...allFrontends(routing).flatMap((frontend) => backendLines(routing, frontend, setup.limits.inFlight)),
    "",
  ].join("\n")

const global = (routing: RoutingState, setup: Setup): readonly string[] => [
  "# Written by Immunity from book.json; changes here are overwritten.",
  "global",
  `  description ${descriptionOf(routing, setup)}`,
  `  stats socket ${quoted(join(setup.dir, "admin.sock"))} mode 600 level admin expose-fd listeners`,
  "  stats timeout 1m",
  // Without this, a second HAProxy could share the address and its users instead of failing.
  "  noreuseport",
  "  hard-stop-after 1h",
  // Spreads the health checks of a pool over time.
  "  spread-checks 10",
  ...(setup.lua ? [`  lua-load ${quoted(luaFile(setup.dir))}`] : []),
  "  log ring@feed len 8192 format raw local0 info",
  "",
  // A full ring drops its oldest lines, so that a slow reader of the log never delays users.
  "ring feed",
  "  format raw",
  "  maxlen 8192",
  "  size 4194304",
  "  timeout connect 1s",
  "  timeout server 10s",
  `  server reader unix@${logSocket(setup.dir)}`,
  "",
]

const defaults: readonly string[] = [
  "defaults",
  "  mode http",
  "  log global",
  `  log-format "${logFormat}"`,
  "  option dontlognull",
  "  timeout connect 2s",
  "  timeout client 75s",
  "  timeout server 60s",
  "  timeout queue 1s",
  "  timeout check 2s",
  "  timeout http-request 10s",
  "  timeout http-keep-alive 75s",
  "  timeout tunnel 1h",
  "  option idle-close-on-response",
  "  option redispatch 1",
  // One retry at most, so that an instance that restarts repeatedly does not double the load of the others.
  "  retries 1",
  "  retry-on conn-failure empty-response",
  "  http-reuse safe",
  "",
]

const nobody: readonly string[] = [
  "backend nobody",
  "  http-request return status 503 content-type text/plain string no-instance hdr Retry-After 1 hdr X-Immunity-Router no-instance",
  "",
]

/** Tables that count the clients of all frontends, together and by address. */
const clients: readonly string[] = [
  "backend everybody",
  "  stick-table type integer size 1 store conn_cur",
  "",
  "backend clients",
  "  stick-table type ip size 100k expire 10m store conn_cur",
  "",
]

function frontendLines(
  frontend: Frontend,
  secret: string,
  { dir, limits, lua, ...setup }: Setup,
): readonly string[] {
  const secure = setup.secure && frontend.plain !== true
  const rowRule = `  http-request set-var(txn.row) fe_name,map(${quoted(rowsFile(dir))})`
  const found = "{ var(txn.be) -m found }"
  const choice = frontend.slots.flatMap((_pool, slot) => {
    const unless = slot === 0 ? "" : ` if !${found}`
    return [
      `  http-request set-var(txn.end) var(txn.row),field(${4 + 2 * slot},|)${unless}`,
      `  http-request set-var(txn.be) var(txn.row),field(${5 + 2 * slot},|) if !${found} { var(txn.point),sub(txn.end) lt 0 }`,
    ]
  })
  return [
    `frontend d${frontend.number}`,
    `  bind ${frontend.address}${secure ? ` ssl crt ${quoted(tlsFile(dir))} alpn http/1.1 ssl-min-ver TLSv1.2` : ""}`,
    `  bind unix@${nextSocket(dir, frontend)} mode 600 accept-proxy`,
    ...limitRules(limits),
    rowRule,
    ...(lua ? holdRules(holdField(frontend), rowRule) : []),
    // Requests on connections of an old worker are passed to the new one.
    "  http-request set-var(txn.next) bool(true) if { stopping }",
    "  http-request allow if { var(txn.next) -m found }",
    "  http-request set-var(txn.began) date(0,us)",
    ...strictRules(lua),
    `  http-request return status 200 content-type text/plain string ok hdr X-Immunity-Router health if { path ${routerHealthPath} }`,
    ...clientRules(frontend.trustedProxies),
    `  http-request set-var(txn.page) var(txn.row),field(${holdField(frontend) + 1},|)`,
    '  http-request return status 503 content-type text/html lf-string "%[var(txn.page),b64dec]" hdr Retry-After 60 hdr Cache-Control no-store hdr X-Immunity-Router maintenance if { var(txn.page) -m len gt 0 }',
    // The id proves that the request is a mirrored request; the instance only learns that it is one.
    `  http-request set-var(txn.id) req.hdr(X-Immunity-Copy) if { req.hdr(X-Immunity-Copy) -m beg ${secret}. }`,
    "  http-request del-header X-Immunity-Copy",
    "  http-request del-header X-Mirror if !{ var(txn.id) -m found }",
    ...pointRules(frontend),
    ...choice,
    ...firstRules(frontend),
    "  http-request set-var(txn.stable) var(txn.row),field(2,|)",
    // Users of a canary without a usable instance go to the stable pool; never the other way round.
    `  http-request set-var(txn.be) var(txn.stable) if !${found} or ${found} !{ var(txn.be),nbsrv gt 0 }`,
    `  http-request set-var(txn.pool) var(txn.be),map(${quoted(poolsFile(dir))}),url_dec`,
    ...copyRules,
    ...forwardedRules(secure),
    "  http-response set-var(txn.answered) bool(true)",
    "  http-response allow if { var(txn.next) -m found }",
    ...strictResponseRules(lua),
    "  http-response set-var(txn.us) date(0,us),sub(txn.began)",
    "  http-response del-header X-Immunity-Router",
    '  http-response add-header Via "%[res.ver] immunity"',
    ...assignRules(frontend),
    // Set only where no instance responded, which marks the router's own responses.
    "  http-after-response set-header X-Immunity-Pool %[var(txn.pool)] if !{ var(txn.answered) -m found } { var(txn.pool) -m found }",
    "  http-after-response set-header X-Immunity-Router timeout if !{ var(txn.answered) -m found } { status 504 }",
    "  http-after-response set-header X-Immunity-Router reset if !{ var(txn.answered) -m found } { status 502 }",
    "  http-after-response set-header X-Immunity-Router connect if !{ var(txn.answered) -m found } { status 503 } !{ res.hdr(X-Immunity-Router) -m found }",
    `  use_backend next${frontend.number} if { var(txn.next) -m found }`,
    `  use_backend %[var(txn.be)] if ${found} !{ var(txn.be) -m str none } { var(txn.be),nbsrv gt 0 }`,
    "  default_backend nobody",
    "",
    `backend next${frontend.number}`,
    `  server worker unix@${nextSocket(dir, frontend)} send-proxy-v2`,
    "",
  ]
}

/**
 * Checked before any data is read. Connections from an old worker, through a socket, were already counted
 * there.
 */
const limitRules = ({ connections, connectionsPerAddress }: Limits): readonly string[] => [
  "  tcp-request connection accept if !{ src -m found }",
  "  tcp-request connection track-sc1 int(1) table everybody",
  `  tcp-request connection reject if { sc1_conn_cur gt ${connections} }`,
  "  tcp-request connection track-sc0 src table clients",
  `  tcp-request connection reject if { sc0_conn_cur gt ${connectionsPerAddress} }`,
]

/** The user's point on the route's line: determined by key and salt, or random. */
function pointRules({ sticky }: Frontend): readonly string[] {
  const anywhere = "  http-request set-var(txn.point) rand"
  const hashed = [
    "  http-request set-var(txn.salt) var(txn.row),field(1,|),url_dec",
    "  http-request set-var(txn.point) var(txn.salt),concat(,txn.key),sha2(256),bytes(0,4),hex,hex2i",
  ]
  switch (sticky.by) {
    case "none":
      return [anywhere]
    case "address":
      return ["  http-request set-var(txn.key) var(txn.client)", ...hashed]
    case "header":
      return [
        `  http-request set-var(txn.key) req.fhdr(${sticky.name},1)`,
        "  http-request set-var(txn.key) var(txn.client) if !{ var(txn.key) -m found }",
        ...hashed,
      ]
    case "cookie":
      return [
        `  http-request set-var(txn.key) req.cook(${sticky.name})`,
        "  http-request set-var(txn.fresh) uuid(4) if !{ var(txn.key) -m found } or { var(txn.key) -m len 0 }",
        "  http-request set-var(txn.key) var(txn.fresh) if { var(txn.fresh) -m found }",
        ...hashed,
      ]
  }
}

/** Maximum list length per line, in characters, to keep the file readable. */
const longestList = 1_500

/**
 * The pool of users with fixed pools. Keys are in hex, since they may contain characters that are special
 * here.
 */
function firstRules(frontend: Frontend): readonly string[] {
  const { first = [] } = frontend
  if (first.length === 0) return []
  const lists: string[] = []
  for (const key of first) {
    const hex = Buffer.from(key, "latin1").toString("hex").toUpperCase()
    const last = lists.at(-1)
    if (last === undefined || last.length + hex.length > longestList || last.split(" ").length >= 40)
      lists.push(hex)
    else lists[lists.length - 1] = `${last} ${hex}`
  }
  return [
    ...lists.map((list) => `  acl comes-first var(txn.key),hex -m str ${list}`),
    `  http-request set-var(txn.first) var(txn.row),field(${firstField(frontend)},|)`,
    "  http-request set-var(txn.be) var(txn.first) if comes-first { var(txn.first) -m beg d }",
  ]
}

const assetEndings = assetExtensions.map((extension) => `.${extension}`).join(" ")
const assetTypes =
  "image/ font/ audio/ video/ text/css text/javascript application/javascript application/wasm"

/**
 * Sets the sticky cookie, except on assets and where it could replace the application's own. A browser withholds
 * SameSite cookies from cross-site requests, so the cookie may exist already.
 */
const assignRules = ({ sticky }: Frontend): readonly string[] =>
  sticky.by === "cookie"
    ? [
        `  http-request unset-var(txn.fresh) if METH_GET { path -i -m end ${assetEndings} }`,
        "  http-request unset-var(txn.fresh) if { req.hdr(sec-fetch-site) -m str cross-site }",
        `  http-response unset-var(txn.fresh) if { res.fhdr(set-cookie) -m beg -- ${sticky.name}= }`,
        `  http-response unset-var(txn.fresh) if { res.hdr(content-type) -i -m beg ${assetTypes} }`,
        "  http-response unset-var(txn.fresh) if { res.hdr(cache-control) -i -m beg public s-maxage= } !{ res.hdr(content-type) -i -m beg text/html }",
        "  http-response replace-value Cache-Control ^(public|s-maxage=.*) private if { var(txn.fresh) -m found }",
        `  http-response add-header Set-Cookie "${sticky.name}=%[var(txn.fresh)]; Path=/; SameSite=Lax; HttpOnly; Max-Age=2592000" if { var(txn.fresh) -m found }`,
      ]
    : []

/** Joins up to three lines of a field; more are not expected. Commas in values are written as %2C. */
const fullHeader = (name: string): string =>
  [1, 2, 3].map((at) => `%[req.fhdr(${name},${at}),url_enc]`).join(",")

/**
 * Writes the parts of the request that a mirrored request needs into the log line; the log's reader sends the
 * copy.
 */
const copyRules: readonly string[] = [
  "  http-request set-var(txn.share) var(txn.row),field(3,|)",
  `  http-request set-var-fmt(txn.copy) "%HM %[pathq,url_enc] %[req.hdr(host),url_enc] ${fullHeader("accept")} ${fullHeader("accept-language")} %[req.fhdr(user-agent),url_enc] ." if !{ var(txn.id) -m found } { method GET HEAD } !{ req.hdr(content-length) -m found } !{ req.hdr(transfer-encoding) -m found } !{ req.hdr(upgrade) -m found } { rand,sub(txn.share) lt 0 }`,
]

const backendLines = (routing: RoutingState, frontend: Frontend, inFlight: number): readonly string[] =>
  frontend.slots.flatMap((_pool, slot) => [
    `backend ${backendOf({ door: frontend.number, slot })}`,
    ...(frontend.affinity
      ? ["  balance hash var(txn.key)", "  hash-type consistent"]
      : ["  balance leastconn"]),
    ...(frontend.silence === undefined ? [] : [`  timeout server ${frontend.silence}ms`]),
    ...checkRules(frontend.health),
    ...routing.placements
      .filter((one) => one.door === frontend.number && one.slot === slot && !one.leaving)
      .map(
        (one) =>
          `  server s${one.number} ${serverOptions(one, frontend.health, inFlight)}${one.ready ? "" : " disabled"}`,
      ),
    "",
  ])

/** Inside double quotes, only these four characters are special to HAProxy. */
const quoted = (text: string): string => `"${text.replace(/["\\$]/g, "\\$&")}"`
