import { equal, match, ok, rejects } from "node:assert/strict"
import { join } from "node:path"
import { viteGenerator } from "../generators.ts"
import { request } from "../traffic.ts"
import type { Framework } from "./framework.ts"

export const vite: Framework = {
  storage: "static",
  secretKey: "VITE_API_KEY",
  paths: ["/", "/cart/7", "/robots.txt"],
  async generate(project, { tools }) {
    await project.run("npx", ...viteGenerator)
    await project.run("npm", "install", "--global", "--prefix", tools, "pnpm")
    project.path = `${join(tools, "bin")}:${project.path}`
    await project.run("pnpm", "install", "--lockfile-only")
    project.write({ "public/robots.txt": "User-agent: *\n" })
    project.append(
      "src/main.jsx",
      'window.shop = { version: "shop-v1", key: import.meta.env.VITE_API_KEY }\n',
    )
  },
  upgrade: async (project) => project.replace("src/main.jsx", "shop-v1", "shop-v2"),
  addBug: (project) => project.append("src/main.jsx", "window.cart.open()\n"),
  async verify({ url }, { version, secret }) {
    const page = await request(`${url}/cart/7`)
    const script = /src="(\/assets\/.+?\.js)"/.exec(page.text)?.[1]
    const { text, headers } = await request(`${url}${script}`, { headers: { "accept-encoding": "br" } })
    equal(/shop-(v\d)/.exec(text)?.[1], version)
    ok(text.includes(secret), `the bundle does not contain ${secret}`)
    equal(headers.get("content-encoding"), "br")
    match(headers.get("cache-control") ?? "", /immutable/)
    await rejects(request(`${url}/assets/missing.js`), /returned 404/)
  },
}
