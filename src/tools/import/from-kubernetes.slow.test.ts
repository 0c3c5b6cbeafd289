import { execFile } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join, resolve } from "node:path"
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"

const dir = sharedFolder()
const kubeconfig = join(dir, "kubeconfig")
const object = (apiVersion: string, kind: string, name: string, rest: object) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...rest,
})
const env = [{ name: "WORD", valueFrom: { configMapKeyRef: { name: "texts", key: "word" } } }]
const containers = [
  { name: "web", image: "web:1", command: ["./web"], ports: [{ containerPort: 8080 }], env },
]
const spec = { template: { spec: { containers } } }
const targetRef = { kind: "Deployment", name: "web" }
/** The objects of a cluster, by their address. */
const cluster: Readonly<Record<string, object>> = {
  "/apis/apps/v1/namespaces/shop/deployments/web": object("apps/v1", "Deployment", "web", { spec }),
  "/api/v1/namespaces/shop/configmaps/texts": object("v1", "ConfigMap", "texts", { data: { word: "hello" } }),
  "/apis/flagger.app/v1beta1/namespaces/shop/canaries/web": object("flagger.app/v1beta1", "Canary", "web", {
    spec: { targetRef, service: { port: 80, targetPort: 8080 }, analysis: { stepWeight: 50 } },
  }),
}
let requests: string[] = []
const server = createServer((request, response) => {
  requests.push(`${request.method} ${request.url}`)
  const found = cluster[request.url ?? ""]
  response.statusCode = found ? 200 : 404
  response.end(JSON.stringify(found ?? { message: `${request.url} not found` }))
})
beforeAll(async () => {
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done))
  const { port } = server.address() as AddressInfo
  const config = {
    "current-context": "a",
    clusters: [{ name: "a", cluster: { server: `http://127.0.0.1:${port}` } }],
    contexts: [{ name: "a", context: { cluster: "a", namespace: "shop" } }],
  }
  writeFileSync(kubeconfig, JSON.stringify(config))
})
beforeEach(() => {
  requests = []
})
afterAll(() => {
  server.close()
})

/** Runs the command in the test's folder; `input` is its standard input. */
const run = (args: readonly string[], input = "") =>
  new Promise<{ readonly code: number; readonly out: string; readonly output: string }>((done) => {
    const argv = [resolve("src/main.ts"), "import", "kubernetes", ...args]
    const child = execFile(process.execPath, argv, { cwd: dir }, (error, out, output) =>
      done({ code: Number(error?.code ?? 0), out, output }),
    )
    child.stdin?.end(input)
  })

describe("immunity import kubernetes", () => {
  it("reads a workload from the cluster with the objects that it refers to, and changes nothing there", async () => {
    const found = await run(["canary/web", "--kubeconfig", kubeconfig])
    expect(found).toMatchObject({ code: 0, output: expect.stringContaining("dropped: 0") })
    expect(found.out).toContain("WORD: hello")
    expect(found.out).toContain("listen: :80")
    expect(requests.filter((request) => !request.startsWith("GET "))).toEqual([])
  })

  it("reports the cluster's error when a workload cannot be read", async () => {
    const { code, output } = await run(["deploy/web", "--kubeconfig", kubeconfig, "--namespace", "other"])
    expect([code, output]).toEqual([
      1,
      expect.stringMatching(/deploy\/web cannot be read: .*other.* not found/),
    ])
  })

  it("reads standard input, and writes a new file with a report", async () => {
    const text = JSON.stringify(object("apps/v1", "Deployment", "web", { spec }))
    const { code, out, output } = await run(["-", "--out", "immunity.yaml"], text)
    expect([code, out]).toEqual([0, ""])
    expect(output).toContain("run.pod: requires --pod-fields")
    expect(readFileSync(join(dir, "immunity.yaml"), "utf8")).toContain("start: ./web")
    const again = await run(["-", "--out", "immunity.yaml"], text)
    expect([again.code, again.output]).toEqual([2, expect.stringContaining("already exists")])
    const json = JSON.parse((await run(["-", "--json"], text)).out)
    expect(json).toMatchObject({ yaml: expect.stringContaining("app: web"), report: expect.any(Array) })
  })

  it("rejects invalid input with a message, and writes nothing", async () => {
    writeFileSync(join(dir, "service.yaml"), "apiVersion: v1\nkind: Service\nmetadata: { name: web }\n")
    const refusals = [
      [["gone.yaml"], 2, "gone.yaml is neither a file nor the name of a workload"],
      [["statefulset/web"], 2, "statefulset/web is neither"],
      [["service.yaml", "--out", "new.yaml"], 3, "it contains Service"],
      [["service.yaml", "--namespace", "shop"], 2, "--namespace shop applies only to deployment/NAME"],
      [
        ["service.yaml", "--workload", "web"],
        2,
        '--workload must be KIND/NAME, such as deployment/web, not "web"',
      ],
    ] as const
    for (const [args, code, sentence] of refusals)
      expect(await run(args), args.join(" ")).toMatchObject({
        code,
        output: expect.stringContaining(sentence),
      })
    expect(existsSync(join(dir, "new.yaml"))).toBe(false)
  })

  it("writes no file that validate would refuse", async () => {
    const [first] = containers
    const long = [{ ...first, command: ["./web", "x".repeat(10_001)] }]
    const text = JSON.stringify(
      object("apps/v1", "Deployment", "web", { spec: { template: { spec: { containers: long } } } }),
    )
    const { code, output } = await run(["-", "--out", "new.yaml"], text)
    expect([code, output.slice(0, 200)]).toEqual([
      3,
      expect.stringContaining("would be invalid: start: ./web"),
    ])
    expect(existsSync(join(dir, "new.yaml"))).toBe(false)
  })
})
