import { equal, ok } from "node:assert/strict"
import { spawn } from "node:child_process"
import { createHash } from "node:crypto"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { Project } from "../../apps/project.ts"
import { page, type Shop, type ShopRelease, script, server } from "./shop.ts"

/** Pages that a shared cache may store, behind nginx with its default settings. */
export const cachedShop: Shop = {
  name: "cached-shop",
  run: "start: node server.js",
  interactions: ["api"],
  write: async (project, release) => project.write({ "server.js": cachedServer(release) }),
  async deploy({ cluster }, port) {
    const [plainPort = 0, front = 0, plainFront = 0] = await freePorts(3)
    const plain = new Project("unprotected-shop", cluster)
    plain.git("init", "--quiet", "--initial-branch=main")
    plain.write({
      "server.js": cachedServer({ version: "v1" }),
      "immunity.yaml": `version: 1\napp: ${plain.name}\nstart: node server.js\nskewProtection: none\nregions: [{ name: production, listen: ${plainPort}, bake: 0s }]\n`,
    })
    const commit = plain.commit("Open the shop")
    await plain.immunity("app", "add", ".")
    await plain.expectOutcome(commit, "succeeded")
    const close = await startNginx(join(cluster.dir, "nginx"), [
      [front, port],
      [plainFront, plainPort],
    ])
    let round = 0
    const checkAtRest = async (): Promise<string> => {
      const path = `/news?round=${round++}`
      const [hits, plainHits] = [await cacheHits(front, path), await cacheHits(plainFront, path)]
      ok(plainHits > 0, "nginx caches nothing")
      equal(hits, plainHits)
      return `${hits} cache hits in 30 visits, as with the protection off`
    }
    return { url: `http://127.0.0.1:${front}/`, checkAtRest, close }
  },
}

function cachedServer(release: ShopRelease): string {
  const { version } = release
  const bundle = `/assets/app-${createHash("sha256").update(version).digest("hex").slice(0, 12)}.js`
  return server(release, {
    "/": ["text/html", page(version, bundle), "public, s-maxage=2"],
    "/news": ["text/html", "<p>News</p>", "public, s-maxage=300"],
    [bundle]: ["text/javascript", script(version, "/cart"), "public, max-age=2"],
    "/cart": ["text/plain", version, "public, s-maxage=2"],
  })
}

async function cacheHits(port: number, path: string): Promise<number> {
  let hits = 0
  for (let visit = 0; visit < 30; visit++) {
    const headers = { accept: "text/html", "sec-fetch-dest": "document" }
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers })
    await response.arrayBuffer()
    if (response.headers.get("x-cache") === "HIT") hits++
  }
  return hits
}

/** Returns the function that stops it. */
async function startNginx(
  dir: string,
  servers: readonly (readonly [listen: number, origin: number])[],
): Promise<() => void> {
  const blocks = servers.map(
    ([listen, origin]) =>
      `server { listen 127.0.0.1:${listen}; location / { proxy_pass http://127.0.0.1:${origin}; } }`,
  )
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${name};`,
  )
  mkdirSync(dir)
  writeFileSync(
    join(dir, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; ${temporary.join(" ")}
  proxy_cache_path cache keys_zone=pages:1m; proxy_cache pages; add_header X-Cache $upstream_cache_status;
  ${blocks.join("\n")}
}`,
  )
  const env = { PATH: `${process.env.PATH}:/usr/sbin` }
  const nginx = spawn("nginx", ["-p", dir, "-c", "nginx.conf", "-e", "error.log"], { stdio: "inherit", env })
  for (const [listen] of servers) await until("nginx", () => fetch(`http://127.0.0.1:${listen}/healthz`))
  return () => void nginx.kill()
}
