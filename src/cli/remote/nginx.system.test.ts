import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeEach, describe, expect, it, onTestFinished } from "vitest"
import type { RouteView } from "../../api/contract/views.ts"
import { testFolder } from "../../testing/folders.ts"
import { freePort, serveForTest } from "../../testing/http-server.ts"
import { until } from "../../testing/wait.ts"
import { nginxConfiguration, nginxLacks } from "./nginx.ts"

const nginx = ["/usr/sbin/nginx", "/usr/local/sbin/nginx", "/usr/bin/nginx"].find((file) => existsSync(file))

describe.skipIf(nginx === undefined)("a real nginx", () => {
  let dir: string
  beforeEach(() => {
    dir = testFolder()
  })

  const instance = async (name: string) => ({
    id: name,
    address: await serveForTest((request, response) =>
      response.end(`${name} ${request.url} ${request.headers.host}`),
    ),
  })
  const route = (pools: RouteView["pools"], more: Partial<RouteView> = {}): RouteView => ({
    route: "papi/prod-3",
    region: "prod-3",
    router: "embedded",
    listen: "127.0.0.1:18103",
    salt: "papi/prod-3/7",
    sticky: { by: "none" },
    stable: pools[0]?.pool,
    pools,
    ...more,
  })
  const write = (routes: readonly RouteView[]) => {
    const file = join(dir, "nginx.conf")
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
      .map((name) => `${name}_temp_path ${dir}/${name};`)
      .join(" ")
    writeFileSync(
      file,
      `daemon off; master_process off; pid ${dir}/pid; error_log ${dir}/error.log;
events {}
http { access_log off; ${paths}
${nginxConfiguration("papi", routes)}
}
`,
    )
    return file
  }
  const run = (view: RouteView) => {
    const running = spawn(nginx ?? "", ["-p", dir, "-c", write([view])], { stdio: "ignore" })
    onTestFinished(async () => {
      running.kill("SIGTERM")
      await once(running, "exit")
    })
  }
  const accepted = (routes: readonly RouteView[]) =>
    execFileSync(nginx ?? "", ["-t", "-q", "-p", dir, "-c", write(routes)], { stdio: "pipe" }).toString()

  it("accepts weighted routes, stickiness by cookie, header and address, and empty pools", async () => {
    const [a, b] = [await instance("a"), await instance("b")]
    const pools = [
      { pool: "r1", weight: 99.5, instances: [a] },
      { pool: "r2", weight: 0.5, instances: [b] },
      { pool: "r3", weight: 0, instances: [] },
    ]
    const stickies: readonly RouteView["sticky"][] = [
      { by: "none" },
      { by: "address" },
      { by: "header", name: "X-User" },
      { by: "cookie", name: "my-side.1" },
    ]
    const routes = stickies.map((sticky, at) =>
      route(pools, { route: `papi/r-${at}`, listen: `127.0.0.1:1810${at}`, sticky }),
    )
    const empty = route([{ pool: "r1", weight: 100, instances: [] }], { listen: "127.0.0.1:18109" })
    expect(accepted([...routes, empty])).toBe("")
  })

  it("splits clients by weight and keeps them sticky", async () => {
    const [a, b] = [await instance("a"), await instance("b")]
    const port = await freePort()
    const pools = [
      { pool: "r1", weight: 70, instances: [a] },
      { pool: "r2", weight: 30, instances: [b] },
    ]
    const view = route(pools, { listen: `127.0.0.1:${port}`, sticky: { by: "cookie", name: "side" } })
    run(view)
    const get = async (cookie?: string) => {
      const response = await fetch(`http://127.0.0.1:${port}/a?b=%2F`, { headers: cookie ? { cookie } : {} })
      return { body: await response.text(), cookie: response.headers.get("set-cookie")?.split(";")[0] }
    }
    await until("nginx", () => get().catch(() => false))
    const seen = { a: 0, b: 0 }
    for (let user = 0; user < 200; user++) {
      const first = await get()
      const again = await get(`theme=dark; ${first.cookie}`)
      expect(again).toEqual({ body: first.body, cookie: undefined })
      const [name, path, host] = first.body.split(" ")
      expect([path, host]).toEqual(["/a?b=%2F", `127.0.0.1:${port}`])
      seen[name as "a" | "b"] += 1
    }
    expect(Math.abs(seen.b - 60)).toBeLessThan(4 * Math.sqrt(200 * 0.3 * 0.7))
  })

  it("sets the sticky cookie neither on assets nor over the application's own", async () => {
    const headers: Record<string, Record<string, string | string[]>> = {
      "/login": { "set-cookie": ["theme=dark", "session=mine"] },
      "/app.js": { "content-type": "text/javascript" },
      "/data": { "cache-control": "public" },
    }
    const address = await serveForTest((request, response) =>
      response.writeHead(200, headers[request.url ?? ""]).end(),
    )
    const listen = `127.0.0.1:${await freePort()}`
    run(
      route([{ pool: "r1", weight: 100, instances: [{ id: "a", address }] }], {
        listen,
        sticky: { by: "cookie", name: "session" },
      }),
    )
    const cookies = async (path: string) => (await fetch(`http://${listen}${path}`)).headers.getSetCookie()
    await until("nginx", () => cookies("/").catch(() => false))
    expect(await cookies("/")).toHaveLength(1)
    expect(await cookies("/login")).toEqual(["theme=dark", "session=mine"])
    expect([await cookies("/app.js"), await cookies("/data")]).toEqual([[], []])
  })

  it("sends exactly the listed users to their pool, and reassigns no others", async () => {
    const [a, b] = [await instance("a"), await instance("b")]
    const port = await freePort()
    const pools = [
      { pool: "r1", weight: 100, instances: [a] },
      { pool: "r2", weight: 0, instances: [b] },
    ]
    const keys = ["anna", 'u-1.$x{}"\\;', "10.0.0.7"]
    const view = route(pools, {
      listen: `127.0.0.1:${port}`,
      sticky: { by: "header", name: "X-User" },
      first: { keys, pool: "r2" },
    })
    run(view)
    const get = async (user: string) => {
      const response = await fetch(`http://127.0.0.1:${port}/`, { headers: { "x-user": user } })
      return (await response.text())[0]
    }
    await until("nginx", async () => (await get("x").catch(() => "")) === "a")
    for (const key of keys) expect(await get(key)).toBe("b")
    for (const key of ["Anna", "annax", "10a0.0.7"]) expect(await get(key)).toBe("a")
  })

  it("warns about differences in behaviour, both in the file and separately", async () => {
    const [a, b] = [await instance("a"), await instance("b")]
    const pools = [
      { pool: "r1", weight: 90, instances: [a] },
      { pool: "r2", weight: 10, instances: [b] },
    ]
    const view = route(pools, {
      sticky: { by: "header", name: "X-User" },
      selection: "sha256",
      first: { keys: ["anna"], pool: "r3" },
      holdRequests: 200,
    })
    const lacks = nginxLacks([view])
    expect(lacks).toEqual([
      expect.stringContaining("not mirrored"),
      expect.stringContaining("selection: sha256 is not supported"),
      expect.stringContaining("holdRequests"),
      expect.stringContaining("not sent to r3"),
    ])
    const printed = nginxConfiguration("papi", [view])
    for (const lack of lacks) expect(printed).toContain(`# NOT AS IMMUNITY DOES IT: ${lack}`)
    expect(accepted([view])).toBe("")
    expect(nginxLacks([route([{ pool: "r1", weight: 100, instances: [a] }])])).toHaveLength(1)
  })
})
