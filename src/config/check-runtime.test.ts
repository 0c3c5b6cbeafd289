import { expect, it } from "vitest"
import { type Read, readPolicy } from "./read-policy.ts"

const region = { name: "live", listen: 8101, gate: "button" }
const base = { version: 1, app: "shop", start: "node .", regions: [region] }
const read = (keys: object, pins: object = {}): Read =>
  readPolicy(JSON.stringify({ ...base, ...keys }), { file: "immunity.yaml", pins: JSON.stringify(pins) })
const recreate = (keys: object = {}): object => ({ regions: [{ ...region, strategy: "recreate", ...keys }] })
const site = (value: unknown): object => ({ start: undefined, static: value })
const mentioning = (text: string): unknown =>
  expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining(text) })])

it.each([
  ["start is missing", { start: undefined }],
  ["not supported with router: haproxy", { router: "haproxy", run: { protocol: "grpc" } }],
  ["remove run.health.path", { run: { protocol: "grpc", health: { path: "/up" } } }],
  ["only to gRPC", { run: { health: { service: "shop.Orders" } } }],
  ['"10.0.0.0/33" is invalid', { regions: [{ ...region, trustedProxies: ["10.0.0.0/33"] }] }],
  ['"b" is not a server of this region', { regions: [{ ...region, servers: ["a"], routers: ["b"] }] }],
  ["listen on loopback", { regions: [{ ...region, servers: ["a", "local"], routers: ["a"] }] }],
  ["static and start", { static: "dist" }],
  ["a folder of the project", site("dist/../..")],
  ["a page such as", site({ root: "dist", fallback: "a; b" })],
  ["image from CI", { ...site("dist"), build: { by: "ci" } }],
  ["combined with canary", recreate({ canary: "5%" })],
  ["combined with mirror", recreate({ mirror: "live" })],
  ["strategy: recreate", recreate({ ramp: "adaptive" })],
  ["release.timeout is 500ms", { release: { run: "x", timeout: "500ms" } }],
  ["release.timeout is 25h", { release: { run: "x", timeout: "25h" } }],
  ['"var/cache" overlaps run.data "var"', { run: { data: "var", writable: "var/cache" } }],
  ["a folder above that of immunity.yaml", { build: { root: "../api" } }],
  ["PATH is reserved", { build: { config: ["PATH"] } }],
  ["from 1MB", { processes: { worker: { start: "x", memory: "0.5MB" } } }],
  [
    "autoscale.max is 2, below size: 3",
    { run: { cpus: 1 }, regions: [{ ...region, size: 3, autoscale: { max: 2 } }] },
  ],
  ["set run.cpus", { regions: [{ ...region, autoscale: { max: 5, cpu: "70%" } }] }],
  ["combined with strategy: recreate", { run: { cpus: 1 }, ...recreate({ autoscale: { max: 5 } }) }],
  ["add router: gateway", { gateway: { preset: "istio" } }],
  ["regular space", { release: "node\u00a0migrate.js" }],
  ["quotation mark", { processes: { worker: "“node” worker.js" } }],
])("rejects a file with: %s", (message, keys) => {
  expect(read(keys)).toEqual({ problems: mentioning(message) })
})

it.each([
  ["set size: 1", recreate({ size: 2 })],
  ["use router: embedded", { ...recreate(), router: "haproxy" }],
  ["are reserved", { run: { pod: { labels: { "immunity.pool": "mine" } } } }],
  ['"owner" is ignored', { metrics: { list: { errorRate: { owner: "ops" } } } }],
  ['"team" is ignored', { metrics: { sources: { my_log: { type: "log", team: "ops" } } } }],
  ['"retries" is ignored', { tests: { Smoke: { run: "true", retries: 2 } } }],
])("accepts a file with the warning: %s", (message, keys) => {
  expect(read(keys)).toMatchObject({ warnings: mentioning(message) })
})

it.each([
  { regions: { live: { compare: { for: "5m" } } } },
  { regions: { live: { mirror: "live" } } },
  { autonomy: { rollback: "auto" } },
])("does not let recreate bypass the pin %j", (pins) => {
  expect(read(recreate(), pins)).toEqual({ problems: mentioning("`strategy: recreate` would bypass") })
})

it.each([
  [{ cpu: "70%" }, 70],
  [{}, 80],
])("autoscale with %j measures the CPU of the application's container alone", (keys, averageUtilization) => {
  const metrics = [{ containerResource: { name: "cpu", container: "app", target: { averageUtilization } } }]
  expect(read({ run: { cpus: 1 }, regions: [{ ...region, autoscale: { max: 5, ...keys } }] })).toMatchObject({
    policy: { regions: [{ autoscale: { max: 5, metrics } }] },
  })
})

it.each([
  [{ containers: [{ name: "proxy" }] }, true],
  [{ containers: [{ name: "proxy", resources: { requests: { memory: "1Mi" } } }] }, true],
  [{ initContainers: [{ name: "proxy", restartPolicy: "Always" }] }, true],
  [{ containers: [{ name: "proxy", resources: { limits: { cpu: 1 } } }] }, false],
  [{ containers: [{ name: "app" }], initContainers: [{ name: "proxy" }] }, false],
])("a metric of the whole pod with %j is kept, and has a warning: %s", (pod, warns) => {
  const metrics = [{ type: "Resource", resource: { name: "cpu", target: { type: "Utilization" } } }]
  const found = read({ run: { cpus: 1, pod }, regions: [{ ...region, autoscale: { max: 5, metrics } }] })
  expect(found).toMatchObject({ policy: { regions: [{ autoscale: { metrics } }] } })
  expect(JSON.stringify(found).includes("proxy of run.pod requests no cpu")).toBe(warns)
})

it("rounds a step that the weights of a gateway cannot express, so that the analysis expects the real split", () => {
  const behindGateway = (canary: readonly string[]) =>
    read({ router: "gateway", regions: [{ name: "live", host: "shop.example.com", canary }] })
  expect(behindGateway(["0.01%", "0.05%", "5%", "99.95%", "100%"])).toMatchObject({
    policy: { regions: [{ weights: [0.001, 0.05, 0.999, 1] }] },
    warnings: mentioning("at least 0.1%"),
  })
  expect(behindGateway(["0.1%", "99.9%", "100%"])).not.toMatchObject({
    warnings: mentioning("at least 0.1%"),
  })
  expect(read({ regions: [{ ...region, canary: "0.05%" }] })).toMatchObject({
    policy: { regions: [{ weights: [0.0005, 1] }] },
  })
})

it("keeps only the static site in the artifact, unless a command runs there", () => {
  expect(read(site("./dist/"))).toMatchObject({ policy: { build: { output: "dist", static: "." } } })
  expect(read({ ...site("dist"), test: "npm test" })).toMatchObject({
    policy: { build: { output: ".", static: "dist" } },
  })
})

it("accepts a quoted version, CR line endings and numbers in build.env", () => {
  const text = `# shop\rversion: "1"\rapp: shop\rstart: x\rbuild: { env: { V: 1.10 } }\rregions: ${JSON.stringify([region])}\r`
  expect(readPolicy(text, { file: "immunity.yaml" })).toMatchObject({
    policy: { build: { env: { V: "1.10" } } },
  })
})

it("rejects a build.root outside the repository, and names the way to its top", () => {
  const from = (folder: string): Read =>
    readPolicy(JSON.stringify({ ...base, build: { root: "../.." } }), { file: "immunity.yaml", folder })
  expect(from("apps/web")).toMatchObject({ policy: { build: { root: "../.." } } })
  expect(from("web")).toEqual({
    problems: mentioning("build.root ../.. is outside the repository; the file is in web, so the top is .."),
  })
  expect(from("")).toEqual({ problems: mentioning("remove build.root") })
})
