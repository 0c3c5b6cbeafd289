import type { RouteView } from "../../api/contract/views.ts"

/** The current routes for nginx 1.18 and newer, to be included inside its `http { … }`. */
export function nginxConfiguration(app: string, routes: readonly RouteView[]): string {
  return [
    `# A snapshot of the routes of ${app}, written by immunity export nginx. Later changes are not applied.`,
    "# Include it inside of http { … }.",
    ...nginxLacks(routes).map((lack) => `# NOT AS IMMUNITY DOES IT: ${lack}`),
    "",
    ...routes.flatMap(route),
  ].join("\n")
}

/** The differences between nginx and our router for these routes, each in a sentence. */
export const nginxLacks = (routes: readonly RouteView[]): readonly string[] => [
  "requests are not mirrored, because nginx would make clients wait for the mirror",
  ...routes.flatMap((view) => {
    const keyed = view.sticky.by !== "none" && view.pools.filter(({ weight }) => weight > 0).length > 1
    const own = view.selection ? `selection: ${view.selection} is not supported` : "at random"
    return [
      ...(keyed
        ? [`${view.route}: sticky clients may be reassigned (${own}), because nginx uses a different hash`]
        : []),
      ...(view.paths ?? []).map(
        ({ prefix, to }) => `${view.route}: ${prefix} is not forwarded to ${to}; add a location for it`,
      ),
      ...(view.redirects
        ? [`${view.route}: ${view.redirects.join(", ")} are served instead of redirected`]
        : []),
      ...(view.hasPassword
        ? [
            `${view.route}: it has a password, so every request is denied until you replace "deny all" with auth_basic`,
          ]
        : []),
      ...(view.holdRequests
        ? [`${view.route}: holdRequests is not supported, so two releases overlap during a reload`]
        : []),
      ...(firstOf(view).length < (view.first?.pool === undefined ? 0 : view.first.keys.length)
        ? [
            `${view.route}: sticky.first is not supported, so the listed users are not sent to ${view.first?.pool}`,
          ]
        : []),
    ]
  }),
]

function route(view: RouteView): readonly string[] {
  const name = view.route.replaceAll(/[^A-Za-z0-9]/g, "_")
  const pools = view.pools.filter((pool) => pool.instances.length > 0)
  const upstreamOf = (pool: string) => `${name}_${pool.replaceAll(/[^A-Za-z0-9]/g, "_")}`
  const upstreams = pools.flatMap((pool) => [
    `upstream ${upstreamOf(pool.pool)} {`,
    "  least_conn;",
    ...pool.instances.map(({ id, address }) => `  server ${address}; # ${id}`),
    "  keepalive 32;",
    "}",
    "",
  ])
  const shares = sharesOf(view, upstreamOf)
  const listening = view.hosts
    ? ["server {", `  listen ${view.listen};`, "  listen 80;", `  server_name ${view.hosts.join(" ")};`]
    : ["server {", `  listen ${view.listen};`]
  if (shares.length === 0)
    return [`# ${view.route}: no instances are available.`, ...listening, "  return 503;", "}", ""]
  return [
    `# ${view.route}: ${view.pools.map(({ pool, weight }) => `${weight}% to ${pool}`).join(", ")}`,
    ...upstreams,
    ...userOf(view, name),
    // nginx has no other way to write a literal dollar sign.
    ...(view.sticky.name?.includes("$") ? [`geo $${name}_dollar { default "$"; }`] : []),
    `split_clients "${quoted(view.salt)}$${name}_user" $${name}_share {`,
    ...shares,
    "}",
    // Regular expressions, since nginx compares plain strings in a map without regard to case.
    `map $${name}_user $${name}_pool {`,
    ...firstOf(view).map((key) => `  "~^${literal(key)}$" ${upstreamOf(view.first?.pool ?? "")};`),
    `  default $${name}_share;`,
    "}",
    `map $http_upgrade $${name}_connection {`,
    `  "" "";`,
    "  default upgrade;",
    "}",
    ...assigned(view, name),
    ...listening,
    ...(view.sticky.by === "cookie" ? [`  add_header Set-Cookie $${name}_assigned always;`] : []),
    ...(view.hasPassword ? ["  deny all;"] : []),
    "  client_max_body_size 0;",
    "  location / {",
    `    proxy_pass http://$${name}_pool;`,
    "    proxy_http_version 1.1;",
    "    proxy_buffering off;",
    "    proxy_request_buffering off;",
    "    proxy_next_upstream error;",
    "    proxy_next_upstream_tries 2;",
    "    proxy_set_header Host $http_host;",
    "    proxy_set_header Upgrade $http_upgrade;",
    `    proxy_set_header Connection $${name}_connection;`,
    "    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;",
    "    proxy_set_header X-Forwarded-Proto $scheme;",
    "    proxy_set_header X-Forwarded-Host $http_host;",
    "  }",
    "}",
    "",
  ]
}

/**
 * The parts of a split; the stable pool comes last and takes the rest, including the shares of empty pools.
 */
function sharesOf(view: RouteView, upstreamOf: (pool: string) => string): readonly string[] {
  const there = view.pools.filter((pool) => pool.instances.length > 0)
  const rest = there.find((pool) => pool.pool === view.stable) ?? there.find((pool) => pool.weight > 0)
  if (!rest) return []
  const others = there
    .filter((pool) => pool !== rest && pool.weight > 0)
    .toSorted((a, b) => (a.pool < b.pool ? -1 : 1))
  return [
    ...others.map(({ pool, weight }) => `  ${Math.round(weight * 100) / 100}% ${upstreamOf(pool)};`),
    `  * ${upstreamOf(rest.pool)};`,
  ]
}

/** Listed users, where their pool has an instance. */
const firstOf = ({ first, pools }: RouteView): readonly string[] =>
  first && pools.some(({ pool, instances }) => pool === first.pool && instances.length > 0) ? first.keys : []

/** Escapes a key for a quoted regular expression: there, nginx expands a dollar only before a name. */
const literal = (key: string): string =>
  key.replaceAll(/[^A-Za-z0-9_-]/g, (sign) => `\\x${sign.charCodeAt(0).toString(16).padStart(2, "0")}`)

/** The variable that identifies a user; requests without the key are split by a fallback. */
function userOf({ sticky }: RouteView, name: string): readonly string[] {
  const map = (from: string, otherwise: string) => [
    `map ${from} $${name}_user {`,
    `  "" ${otherwise};`,
    `  default ${from};`,
    "}",
  ]
  const given = sticky.name ?? ""
  switch (sticky.by) {
    case "cookie":
      return [
        `map $http_cookie $${name}_cookie {`,
        `  "~(?:^|;\\s*)${given.replaceAll(/[^\w-]/g, "\\$&")}=([^;]+)" $1;`,
        `  default "";`,
        "}",
        ...map(`$${name}_cookie`, "$request_id"),
      ]
    case "header":
      return map(`$http_${given.toLowerCase().replaceAll(/[^a-z0-9]/g, "_")}`, "$remote_addr")
    case "address":
      return map("$remote_addr", "$request_id")
    default:
      return map("$request_id", "$remote_addr")
  }
}

/** The cookie for users without one; empty on assets and where the application sets it. */
function assigned({ sticky }: RouteView, name: string): readonly string[] {
  if (sticky.by !== "cookie") return []
  const cookie = sticky.name?.replaceAll("$", `\${${name}_dollar}`)
  const value = `${cookie}=$request_id; Path=/; SameSite=Lax; HttpOnly; Max-Age=2592000`
  // nginx has a variable for a cookie only if its name is a plain word; otherwise any cookie counts.
  const own = /^\w+$/.test(sticky.name ?? "")
    ? `$upstream_cookie_${sticky.name}`
    : "$upstream_http_set_cookie"
  return [
    `map "$${name}_cookie${own}|$upstream_http_content_type|$upstream_http_cache_control" $${name}_assigned {`,
    '  "~^[^|]" "";',
    '  "~*^[|](image/|font/|audio/|video/|text/css|(text|application)/(javascript|wasm))" "";',
    '  "~*^[|](?!text/html).*[|].*(public|s-maxage)" "";',
    `  default "${value}";`,
    "}",
  ]
}

const quoted = (text: string): string => text.replaceAll(/["\\$]/g, "_")
