import { expect, it } from "vitest"
import { readRobots } from "./read-robots.ts"

it.each([
  ["User-agent: *\nDisallow: /", true],
  ["\ufeffUser-agent: a\rUser-agent: *\rDisallow: /* # staging", true],
  ["User-agent: *\nDisallow: /\nAllow: /$", true],
  ["User-agent: *\nDisallow: /\nAllow: /", false],
  ["User-agent: *\nDisallow:\n\nUser-agent: a\nDisallow: /", false],
  ["User-agent: *\nDisallow: /cart", false],
])("%j excludes the site: %s", (text, excludesSite) => {
  expect(readRobots(text).excludesSite).toBe(excludesSite)
})

it("lists the exclusions of every crawler, whatever another rule allows", () => {
  const text = [
    "Disallow: /early",
    "User-agent: a",
    "Disallow: /",
    "Disallow: /*.pdf$ # large",
    "User-agent: *",
    "\tDISALLOW : /cart /basket",
    "Allow: /cart/view",
  ].join("\r\n")
  expect(readRobots(text).disallowed).toEqual(["/early*", "/*.pdf", "/cart*"])
})

it("reads many rules for many crawlers in linear time", () => {
  const crawlers = Array.from({ length: 20_000 }, (_, i) => `User-agent: ${i}\n`).join("")
  const before = process.threadCpuUsage()
  expect(readRobots(crawlers + "Disallow: /a\nCrawl-delay: 1\n".repeat(20_000)).disallowed).toHaveLength(
    1_000,
  )
  expect(process.threadCpuUsage(before).user).toBeLessThan(2e6)
})
