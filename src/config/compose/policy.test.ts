import { Value } from "typebox/value"
import { expect, it } from "vitest"
import { ComposeRunFields } from "../../ports/compose-schemas.ts"
import { containerIn, errorsIn, policyIn, readProduct } from "./compose.fixture.ts"

const files = {
  "compose.yml": `
services:
  proxy:
    image: nginx:\${NGINX:-1.27}
    depends_on: { api: { condition: service_healthy } }
    volumes: [./nginx.conf:/etc/nginx/nginx.conf, uploads:/srv/uploads:ro]
  api:
    build: { context: api, args: [PUBLIC_URL] }
    image: shop-api
    env_file: [.env.production]
    environment: { DATABASE_URL: "postgres://shop:\${PASSWORD:?}@db/$DB" }
    depends_on: [db]
    volumes: [uploads:/app/uploads]
  bot: { image: shop-api, command: node bot.js, deploy: { replicas: 2 } }
  migrate: { image: shop-api, command: node migrate.js }
  db: { image: "postgres:17", volumes: [pg:/var/lib/postgresql/data] }
  debug: { image: busybox, profiles: [debug], privileged: true }
volumes: { uploads: , pg: }
`,
  ".env": "UNUSED=1\nDB='sh$p'\n",
  ".env.production.example": "SECRET=example\n",
  "nginx.conf": "",
  "api/Dockerfile": "FROM node:24\n",
}
const services = {
  proxy: { role: "instance", port: 80 },
  api: "instance",
  bot: "worker",
  migrate: "none",
  db: "service",
}
const read = (more: object = {}, roles: object = services) =>
  readProduct({ compose: { services: roles }, ...more }, files)

it("reads a product into a group, workers, services and images", () => {
  const { run, build, processes } = policyIn(read())
  expect(Value.Check(ComposeRunFields, run.compose)).toBe(true)
  expect(run).toMatchObject({
    start: "",
    fromDockerfile: true,
    health: { fromImage: true },
    data: ["volumes/uploads"],
    services: [{ name: "db", definition: { engine: "postgresql" } }],
    compose: { main: "api", routes: [{ service: "proxy", port: 80 }] },
  })
  expect(build).toMatchObject({ network: "allowed", config: ["PUBLIC_URL"] })
  expect(build.images?.map(({ name, image, build }) => [name, image ?? build?.dockerfile])).toEqual([
    ["proxy", "nginx:1.27"],
    ["api", "api/Dockerfile"],
    ["bot", "api/Dockerfile"],
  ])
  expect(processes).toEqual([{ name: "bot", start: "", service: "bot", size: 2, recreate: true }])
})

it("keeps templates, takes only the defaults in use, and never reads an example", () => {
  expect(containerIn(read(), "api")).toMatchObject({
    defaults: [{ name: "DB", value: "sh$$p" }],
    environment: [{ name: "DATABASE_URL", value: `postgres://shop:\${PASSWORD:?}@db/$DB` }],
    dependsOn: [],
  })
  expect(containerIn(read(), "api")?.envFiles).toEqual([{ path: ".env.production" }])
})

it("takes a declared folder as the context, and names the context that a declared Dockerfile needs", () => {
  const withBuild = (build: string, copied = "site.conf") =>
    readProduct(
      { compose: { services: { web: { role: "instance", port: 80, build } } } },
      {
        "compose.yml": "services: { web: { image: me/web } }",
        "web/Dockerfile": `FROM nginx\nCOPY ${copied} /etc/nginx/`,
        "web/site.conf": "",
      },
    )
  const dockerfile = "web/Dockerfile"
  expect(containerIn(withBuild("web"), "web")?.build).toMatchObject({ context: "web", dockerfile })
  expect(containerIn(withBuild(dockerfile, "web/site.conf"), "web")?.build).toMatchObject({ context: "." })
  expect(errorsIn(withBuild(dockerfile))).toEqual([
    expect.stringContaining("write build: { context: web, dockerfile: web/Dockerfile }"),
  ])
})

it("gives the line to add for a service without a role", () => {
  const { db: _, ...others } = services
  expect(errorsIn(read({}, others))).toEqual([
    expect.stringContaining('add the line "db: service" under compose.services'),
  ])
  expect(errorsIn(read({}, { ...services, bott: "worker" }))).toEqual([
    expect.stringContaining('Did you mean "bot"?'),
  ])
})

it("makes a task of the service that runs the release command", () => {
  const found = read({ release: { service: "migrate" } })
  expect(policyIn(found)).toMatchObject({
    releaseCommand: { command: "" },
    run: { compose: { main: "migrate" } },
  })
  expect(containerIn(found, "migrate")?.role).toBe("task")
  expect(policyIn(read({ release: { atStart: true, copy: true } })).releaseCommand).toMatchObject({
    command: "",
    copy: {},
  })
})

it("has no HTTP without a route", () => {
  const { run } = policyIn(read({ regions: [{ name: "live" }] }, { ...services, proxy: "none" }))
  expect(run).toMatchObject({ health: { runs: true }, keep: 0, compose: { routes: [] } })
})

it.each([
  [{ start: "node ." }, "start cannot be combined with compose"],
  [{ run: { data: "uploads" } }, "run.data cannot be combined"],
  [{ router: "haproxy" }, "cannot run with router: haproxy"],
  [{ regions: [{ name: "live", listen: 80, servers: ["a", "b"] }] }, "on the 2 servers of live"],
  [{ release: { service: "api" } }, "run is required"],
  [{ release: { service: "db", run: "psql" } }, "db has the role service"],
  [{ processes: { bot: "node bot.js" } }, "bot is also a key of processes"],
])("refuses %j", (keys, message) => {
  expect(errorsIn(read(keys))).toEqual([expect.stringContaining(message)])
})

it("applies the server's pins to services and builds", () => {
  const pinned = (pins: string) => readProduct({ compose: { services } }, files, { pins })
  expect(errorsIn(pinned("services: { images: [redis] }"))).toEqual([
    expect.stringContaining("does not allow the image postgres:17"),
  ])
  expect(
    policyIn(pinned("{ services: { images: [postgres] }, build: { network: none } }")).build.network,
  ).toBe("none")
})

it("finds the file beside an immunity.yaml in a subfolder, with paths from the build's root", () => {
  const nested = {
    "apps/shop/compose.yml": "services: { web: { build: ../.. } }",
    Dockerfile: "FROM scratch",
  }
  const keys = { compose: { services: { web: { role: "instance", port: 80 } } } }
  expect(errorsIn(readProduct(keys, nested, { folder: "apps/shop" }))).toEqual([
    expect.stringContaining("set build.root"),
  ])
  const found = readProduct({ ...keys, build: { root: "../.." } }, nested, { folder: "apps/shop" })
  expect(containerIn(found, "web")?.build).toEqual({ context: ".", dockerfile: "Dockerfile", args: [] })
})
