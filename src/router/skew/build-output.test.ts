import { expect, it } from "vitest"
import { readRequestHead } from "../http/request-head.ts"
import { namesBuildOutput } from "./build-output.ts"

const isNamed = (path: string) => {
  const read = readRequestHead(Buffer.from(`GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`), 0)
  return read && namesBuildOutput(read.head)
}

it.each([
  "/assets/index-BxK_q-ab.js",
  "/assets/About-kqzvwrtp.js?t=1",
  "/assets/logo-CHdo91hT.svg",
  "/static/js/412.3f2a9c1b.chunk.js",
  "/static/media/hero.6ce24c58023cc2f8fd88.png",
  "/chunk-5QW2XJ4T.js",
  "/workbox-4723e66c.js",
  "/css/site.x7k2m9pq1z.css",
  "/shop/_next/static/chunks/app/%5Bid%5D/page.js",
  "/_app/immutable/nodes/2.js",
])("%s is build output", (path) => {
  expect(isNamed(path)).toBe(true)
})

it.each([
  "/app.js",
  "/config.js?v=3f2a9c1b",
  "/admin-settings.js",
  "/js/app-Settings.js",
  "/assets/index-BxK_q-ab.js.map",
  "/uploads/3f2a9c1b7d.jpg",
  "/assets/uploads/passport-3f2a9c1b.jpg",
  "/scans/17.png",
  "/_next/data/BxK_q-ab/account.json",
  "/_next/static/../../api/users.js",
  "/_next/static/%2e%2e/secret.js",
  "/api/users;x-3f2a9c1b.js",
])("%s is not", (path) => {
  expect(isNamed(path)).toBe(false)
})
