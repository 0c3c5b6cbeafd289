import { expect, it } from "vitest"
import { containerIn, errorsIn, type Files, policyIn, readProduct } from "./compose.fixture.ts"

const read = (keys: string, top = "", files: Files = {}, roles: object = {}) =>
  readProduct(
    { compose: { services: { web: { role: "instance", port: 80 }, ...roles } } },
    { Dockerfile: "FROM a", "compose.yml": `services:\n  web:\n    image: a\n    ${keys}\n${top}`, ...files },
  )

it.each([
  ["privileged: true", 'line 4: services.web.privileged has "true"; remove it'],
  ["network_mode: host", "network_mode"],
  ["pid: container:other", "no access to the server"],
  ["devices: [/dev/dri]", "no access to the server"],
  ["cap_add: [cap_sys_admin]", "may add only"],
  ["security_opt: [seccomp:unconfined]", "security profiles"],
  ["sysctls: { vm.max_map_count: 1 }", "whole server"],
  ["build: { network: host }", "server's networks"],
  ["build: https://example.com/a.git", "only the commit is built"],
  ["build: { dockerfile: /etc/Dockerfile }", "is not in the commit"],
  ["extends: { file: ../base.yml, service: a }", "only files of the commit"],
  ["enviroment: { A: b }", 'Did you mean "environment"?'],
  ["healthcheck: { intervall: 1s }", 'Did you mean "interval"?'],
  ["mem_limit: $LIMIT", "LIMIT has no value"],
  ["stop_grace_period: 10", "write a duration"],
  [`command: echo \${A`, "a dollar sign as $$"],
  [`command: ${"${A:-".repeat(5_000)}${"}".repeat(5_000)}`, "nest at most"],
  ["depends_on: [web]", "web waits for web"],
  ["depends_on: [db]", "there is no service db"],
])("refuses a key (%#)", (keys, message) => {
  expect(errorsIn(read(keys))).toEqual([expect.stringContaining(message)])
})

it("refuses what leads outside from the top level, but only if it is used", () => {
  const volume = "volumes: { v: { driver_opts: { o: bind, device: /etc } } }"
  expect(errorsIn(read("volumes: [v:/v]", volume))).toEqual([
    expect.stringContaining("volumes.v.driver_opts"),
  ])
  expect(errorsIn(read("", volume))).toEqual([])
  expect(errorsIn(read("", "include: [https://example.com/compose.yml]"))).toEqual([
    expect.stringContaining("only files of the commit"),
  ])
})

it("checks nothing of a service that does not run", () => {
  const other =
    "  tool: { privileged: true, bogus: 1, image: $NONE, volumes: [/:/host], labels: [traefik.tcp.a=b] }"
  expect(errorsIn(read("", other, {}, { tool: "none" }))).toEqual([])
})

it("lists what it ignores, with the reason", () => {
  const found = read(
    "logging: { driver: local }\n    privileged: false\n    volumes: [/etc/localtime:/etc/localtime:ro]",
  )
  expect(found).toMatchObject({
    ignored: [
      "services.web.logging (compose.yml, line 4): Immunity collects the output of every container",
      expect.stringContaining("/etc/localtime"),
    ],
  })
})

it("reads limits, health checks and names", () => {
  const keys = [
    `deploy: { resources: { limits: { memory: "\${MEMORY:-1.5G}", cpus: "0.5" } } }`,
    "ulimits: { nofile: { soft: 1, hard: 2 }, memlock: -1 }",
    "healthcheck: { test: [CMD-SHELL, curl $$HOST], interval: 1m30s }",
    "container_name: shop-web",
    "restart: on-failure:3",
  ]
  expect(containerIn(read(keys.join("\n    ")), "web")).toMatchObject({
    options: {
      memory: 1.5 * 1024 ** 3,
      cpus: 0.5,
      ulimits: [
        { soft: 1, hard: 2 },
        { soft: -1, hard: -1 },
      ],
    },
    health: { test: "curl $$HOST", every: 90_000 },
    aliases: ["shop-web"],
    restarts: true,
  })
})

it("mounts secrets and configs, and gives a build its secrets", () => {
  const found = read(
    "secrets: [a, { source: b, target: key }]\n    configs: [c, d]\n    build: { secrets: [{ source: b, target: npm }] }",
    "secrets: { a: { file: ./secrets/a.txt }, b: { environment: B } }\nconfigs: { c: { file: c.ini }, d: { content: x=$X } }",
    { "c.ini": "" },
  )
  expect(containerIn(found, "web")?.mounts).toMatchObject([
    { kind: "value", target: "/run/secrets/a", key: "file.secrets_a.txt" },
    { kind: "value", target: "/run/secrets/key", key: "B" },
    { kind: "commit", target: "/c", path: "c.ini" },
    { kind: "text", target: "/d", text: "x=$X" },
  ])
  expect(policyIn(found).build).toMatchObject({
    config: ["B"],
    images: [{ build: { secrets: [{ id: "npm", key: "B" }] } }],
  })
})

it("runs a container once if another waits for its end", () => {
  const found = read(
    "depends_on: { assets: { condition: service_completed_successfully } }",
    "  assets: { image: a }",
    {},
    { assets: "instance" },
  )
  expect(containerIn(found, "assets")?.runsOnce).toBe(true)
  expect(containerIn(found, "web")?.dependsOn).toEqual([{ name: "assets", condition: "completed" }])
})

it("leaves out a name for the server, and warns of it", () => {
  const found = read('extra_hosts: ["host.docker.internal:host-gateway", "mail:10.0.0.5"]')
  expect(containerIn(found, "web")?.options.extraHosts).toEqual(["mail:10.0.0.5"])
  expect(JSON.stringify(found)).toContain("that name will not resolve")
})
