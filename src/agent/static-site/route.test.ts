import { expect, it } from "vitest"
import { basePathOf } from "./base-path.ts"
import type { Manifest } from "./manifest.ts"
import { fallbackOf, route } from "./route.ts"

const siteOf = (...paths: readonly string[]): Manifest =>
  Object.fromEntries(
    paths.map((path) => [`/${path}`, { path, hash: "", type: "", encodings: [], immutable: false }]),
  )
const files = siteOf("index.html", "404.html", "about.html", "docs/index.html")

it.each([
  ["/about?a=1", { status: 200, file: files["/about.html"] }],
  ["/docs?a=1", { status: 301, location: "/docs/?a=1" }],
  ["/users/j.doe", { status: 200, file: files["/index.html"] }],
  ["/assets/old.js", { status: 404, file: files["/404.html"] }],
  ["/%E0", { status: 400 }],
])("routes a navigation to %s", (url, expected) => {
  expect(route(files, fallbackOf(files, "index.html"), url, "text/html")).toEqual(expected)
})

it("falls back to index.html by default only if the site has no 404.html", () => {
  expect(fallbackOf(siteOf("index.html"), undefined)?.path).toBe("index.html")
  expect(fallbackOf(siteOf("index.html"), "none")).toBeUndefined()
  expect(fallbackOf(files, undefined)).toBeUndefined()
  expect(() => fallbackOf(files, "app.html")).toThrow('static.fallback: the site has no file "app.html"')
})

it("follows links to folders in a URL of up to 64 segments", () => {
  const statusAt = (segments: number) =>
    route(files, undefined, `${"/loop".repeat(segments - 1)}/about.html`, "", { "/loop": "" }).status
  expect([statusAt(2), statusAt(64), statusAt(65)]).toEqual([200, 200, 404])
})

const built = siteOf("index.html", "assets/main.js", "assets/main.css", "config.js")

it.each([
  ['<script src="/shop/assets/main.js"></script>', "/shop"],
  ["<link href=/a/caf%C3%A9/assets/main.css?v=2>", "/a/café"],
  [
    '<script src="/api/config.js"></script><script src="/assets/main.js"></script><link href="/assets/main.css">',
    "",
  ],
  ['<script src="./assets/main.js"></script><script src="//cdn.example/lib/config.js"></script>', ""],
])("finds the base path of %s", (page, base) => {
  expect(basePathOf(built, page)).toBe(base)
})

it.each([
  ["/shop/assets/main.js", { status: 200, file: built["/assets/main.js"] }],
  ["/assets/main.js", { status: 200, file: built["/assets/main.js"] }],
  ["/shop/", { status: 200, file: built["/index.html"] }],
  ["/shop?a=1", { status: 301, location: "/shop/?a=1" }],
  ["/shopping/assets/main.js", { status: 404 }],
])("routes %s on a site that was built for /shop/", (url, expected) => {
  expect(route(built, undefined, url, "*/*", {}, "/shop")).toEqual(expected)
})
