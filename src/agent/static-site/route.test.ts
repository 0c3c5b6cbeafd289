import { expect, it } from "vitest"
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
