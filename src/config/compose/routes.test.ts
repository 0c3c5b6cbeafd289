import { expect, it } from "vitest"
import { errorsIn, policyIn, readProduct } from "./compose.fixture.ts"

const read = (services: Readonly<Record<string, object>>, roles: object = {}) =>
  readProduct(
    {
      compose: {
        services: {
          ...Object.fromEntries(Object.keys(services).map((name) => [name, "instance"])),
          ...roles,
        },
      },
    },
    {
      "compose.yml": JSON.stringify({
        services: Object.fromEntries(
          Object.entries(services).map(([name, keys]) => [name, { image: "a", expose: [80], ...keys }]),
        ),
      }),
    },
  )
const routesIn = (...given: Parameters<typeof read>) => policyIn(read(...given)).run.compose?.routes
const labels = (...all: readonly string[]) => ({ labels: all.map((label) => `traefik.http.${label}`) })

it("orders declared routes from the most specific to the front page", () => {
  const roles = {
    web: { role: "instance", port: 443, tls: true },
    api: { role: "instance", path: "/api/", strip: true },
    files: { role: "instance", port: 9000, host: "files.*" },
  }
  expect(routesIn({ web: {}, api: {}, files: {} }, roles)).toMatchObject([
    { service: "files", port: 9000, hosts: ["files.*"] },
    { service: "api", port: 80, prefix: "/api", strip: true },
    { service: "web", port: 443, tls: true },
  ])
})

it("reads Traefik's labels, and repeats the front page's routes for any host", () => {
  const host = `\${DOMAIN}`
  const services = {
    admin: labels(`routers.c.rule=Host(\`admin.${host}\`)`),
    web: labels(`routers.a.rule=Host(\`${host}\`)`, "routers.a.tls=true"),
    api: labels(
      `routers.b.rule=Host(\`${host}\`) && (PathPrefix(\`/api\`) || PathPrefix(\`/v1\`))`,
      "routers.b.middlewares=both@docker",
      "routers.plain.rule=HostRegexp(`.+`)",
      "routers.plain.middlewares=secure",
      "middlewares.secure.redirectscheme.scheme=https",
      "middlewares.both.chain.middlewares=strip,zip",
      "middlewares.zip.compress=true",
      "middlewares.strip.stripPrefix.prefixes=/api",
      "services.b.loadBalancer.server.port=8000",
    ),
  }
  expect(routesIn(services)).toEqual([
    { service: "admin", port: 80, hosts: [`admin.${host}`] },
    { service: "api", port: 8000, hosts: [host], prefix: "/api", strip: true },
    { service: "api", port: 8000, hosts: [host], prefix: "/v1" },
    { service: "web", port: 80, hosts: [host] },
    { service: "api", port: 8000, prefix: "/api", strip: true },
    { service: "api", port: 8000, prefix: "/v1" },
    { service: "web", port: 80 },
  ])
})

it("follows priorities", () => {
  const services = {
    web: labels("routers.a.rule=PathPrefix(`/`)", "routers.a.priority=1"),
    docs: labels("routers.b.rule=PathPrefix(`/api/docs`)"),
    api: labels("routers.c.rule=PathPrefix(`/api`)", "routers.c.priority=100"),
  }
  expect(routesIn(services)?.map(({ service }) => service)).toEqual(["api", "docs", "web"])
})

const guarded = labels(
  "routers.a.rule=Host(`a.test`)",
  "routers.a.middlewares=auth",
  "middlewares.auth.basicauth.users=a:b",
)

it.each([
  ["a password", { web: guarded }, {}],
  ["a password, although the port is declared", { web: guarded }, { web: { role: "instance", port: 80 } }],
  [
    "an undefined middleware",
    { web: labels("routers.a.rule=Host(`a.test`)", "routers.a.middlewares=sso@file") },
    {},
  ],
  [
    "a middleware of the entry point",
    {
      web: labels("routers.a.rule=Host(`a.test`)"),
      edge: { command: ["--entrypoints.web.http.middlewares=sso@file"] },
    },
    { edge: "none" },
  ],
  [
    "Caddy's label",
    { web: { labels: { "caddy.basic_auth.admin": "x" } } },
    { web: { role: "instance", port: 80 } },
  ],
  [
    "the passwords of nginx-proxy",
    { web: { environment: { VIRTUAL_HOST: "a.test" } }, edge: { volumes: ["./p:/etc/nginx/htpasswd"] } },
    { edge: "none" },
  ],
])("stops at %s", (_, services, roles) => {
  expect(errorsIn(read(services, roles))).toEqual([expect.stringContaining("may control access")])
})

it("runs without a middleware that the owner has named", () => {
  expect(routesIn({ web: guarded }, { web: { role: "instance", ignoreMiddlewares: ["auth"] } })).toHaveLength(
    2,
  )
})

it.each([
  "Host(`a`) && !PathPrefix(`/admin`)",
  "Host(`a`) && ClientIP(`10.0.0.0/8`)",
  "Path(`/`)",
  "(Host(`a`)",
  "(".repeat(1_999),
  `Host(${"`a` ".repeat(100)}`,
])("stops at a rule that it cannot represent (%#)", (rule) => {
  expect(errorsIn(read({ web: labels(`routers.a.rule=${rule}`) }))).toEqual([
    expect.stringContaining("understands only Host and PathPrefix"),
  ])
})

it("reads the variables of nginx-proxy", () => {
  const services = {
    web: { environment: { VIRTUAL_HOST: "a.test, www.a.test" } },
    api: {
      environment: { VIRTUAL_HOST: "a.test", VIRTUAL_PORT: 8000, VIRTUAL_PATH: "/api/", VIRTUAL_DEST: "/" },
    },
  }
  expect(routesIn(services)).toEqual([
    { service: "api", port: 8000, hosts: ["a.test"], prefix: "/api", strip: true },
    { service: "web", port: 80, hosts: ["a.test", "www.a.test"] },
    { service: "api", port: 8000, prefix: "/api", strip: true },
    { service: "web", port: 80 },
  ])
})

it("stops where two services would get the same requests", () => {
  const entry = { role: "instance", port: 80 }
  expect(errorsIn(read({ a: {}, b: {} }, { a: entry, b: entry }))).toEqual([
    expect.stringContaining("the same requests"),
  ])
})

const redirecting = (regex: string, replacement: string) => ({
  web: labels(
    "routers.a.rule=Host(`a.test`)",
    "routers.a.middlewares=move",
    `middlewares.move.redirectregex.regex=${regex}`,
    `middlewares.move.redirectregex.replacement=${replacement}`,
    "middlewares.move.redirectregex.permanent=true",
  ),
})

it.each([
  ["^https://a\\.test/(.*)", `https://www.a.test/$\${1}`],
  ["^https?://www\\.a\\.test/(.*)$$", "https://a.test/$$1"],
  ["^(http|https)://www\\.(.+)", `$\${1}://$\${2}`],
  ["^(http|https)://(?:www\\.)?(.+)", `$\${1}://www.$\${2}`],
])("runs without the redirect of www from %s to %s", (regex, replacement) => {
  expect(routesIn(redirecting(regex, replacement))).toContainEqual({ service: "web", port: 80 })
})

it.each([
  ["^https://a\\.test/admin(.*)", "https://www.a.test/admin"],
  ["^https://a\\.test/(.*)", "https://www.sign-in.test/"],
  ["^https://www\\.a\\.test/(.*)", "https://a.test/maintenance"],
])("stops at the redirect from %s to %s", (regex, replacement) => {
  expect(errorsIn(read(redirecting(regex, replacement))).join()).toContain("move may control access")
})
