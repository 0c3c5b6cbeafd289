import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests } from "../support/for-tests.ts"

const cluster = await clusterForTests(
  1,
  ([port]) => `version: 1
app: papi
build:
  command: >-
    cp -r site dist && cp immunity.yaml dist && seq 1000 > dist/assets/index-BQ7x_k2a.js &&
    ln -s .env dist/env.txt && ln -s assets dist/latest &&
    ln -s ../index.html dist/assets/home.html && for n in $(seq 12); do ln -s . dist/assets/l$n; done
static: { root: dist, fallback: index.html }
run: { health: { every: 200ms, healthy: 1 }, drain: 1s }
regions: [{ name: production, listen: ${port}, compare: none, strategy: blue-green, bake: 0s }]
`,
)

const get = (path: string, headers: Record<string, string> = {}): Promise<Response> =>
  // Without a Cache-Control header, fetch adds no-cache to conditional requests.
  fetch(`http://127.0.0.1:${cluster.ports[1]}${path}`, {
    headers: { "cache-control": "max-age=0", ...headers },
  })
const summary = async (path: string, headers?: Record<string, string>): Promise<string> => {
  const response = await get(path, headers)
  return `${response.status} ${await response.text()}`
}

it(
  "serves a static site with a fallback, cache headers and compression across releases",
  async () => {
    cluster.serve()
    cluster.commit("first version", "none", {
      "site/index.html": "v1",
      "site/404.html": "missing",
      "site/.env": "A=1",
      "site/.well-known/security.txt": "contact",
      "site/100% é#.txt": "odd",
      "site/assets/Font-SemiBold.ttf": "font",
    })
    await cluster.add()
    await cluster.until("v1", async () => (await summary("/")) === "200 v1" || undefined, slowMinute)

    const artifacts = join(cluster.dir, "server/agent/artifacts")
    const [manifest = ""] = globSync("**/.immunity-site/manifest.json", { cwd: artifacts })
    expect(Object.keys(JSON.parse(readFileSync(join(artifacts, manifest), "utf8")))).toHaveLength(7)

    expect(await summary("/cart/7")).toBe("200 v1")
    expect(await summary("/.well-known/security.txt")).toBe("200 contact")
    expect(await summary(`/${encodeURIComponent("100% é#.txt")}`)).toBe("200 odd")
    expect(await summary("/latest/Font-SemiBold.ttf")).toBe("200 font")
    expect(await summary("/latest/l1/l9/l1/home.html")).toBe("200 v1")
    for (const path of [
      "/assets/old.js",
      "/.env",
      "/env.txt",
      "/immunity.yaml",
      "/server.js",
      "/.immunity-site/server.mjs",
    ])
      expect(await summary(path), path).toBe("404 missing")

    const script = "/assets/index-BQ7x_k2a.js"
    for (const encoding of ["br", "gzip", "identity"]) {
      const response = await get(script, { "accept-encoding": encoding })
      expect(response.headers.get("content-encoding") ?? "identity").toBe(encoding)
      expect(response.headers.get("content-type")).toContain("javascript")
      expect(response.headers.get("cache-control")).toContain("immutable")
      expect(await response.text()).toMatch(/^1\n.*\n1000\n$/s)
    }
    expect(await summary(script, { range: "bytes=-5" })).toBe("206 1000\n")
    expect((await get(script, { range: "bytes=9000-" })).status).toBe(416)
    for (const path of ["/", "/assets/Font-SemiBold.ttf"])
      expect((await get(path)).headers.get("cache-control")).toContain("no-cache")

    const cached = { "if-none-match": (await get("/")).headers.get("etag") ?? "" }
    expect(await summary("/", cached)).toBe("304 ")
    cluster.commit("second version", "none", { "site/index.html": "v2" })
    await cluster.until("v2", async () => (await summary("/", cached)) === "200 v2" || undefined, slowMinute)
  },
  3 * slowMinute,
)
