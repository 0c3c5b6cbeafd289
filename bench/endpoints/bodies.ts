/** Measures the CPU time of examining the worst bodies that the router accepts, beside a usual one. */
import { brotliCompressSync, constants, gzipSync } from "node:zlib"
import { asHeader } from "../../src/router/http/headers.ts"
import { inspect } from "../../src/router/samples/inspect.ts"
import { maxBodyBytes, type Sample } from "../../src/router/samples/sample.ts"
import { median } from "../router/figures.ts"

const filled = (text: string, bytes = maxBodyBytes - 2): string =>
  text.repeat(Math.floor(bytes / text.length))
const half = maxBodyBytes / 2
const zeros = Buffer.alloc(256 * 2 ** 20)

const bodies: readonly (readonly [name: string, type: string, body: string | Buffer, encoding?: string])[] = [
  ["a usual page of 50 KB", "text/html", filled('<li><a href="/products/1">A product</a></li>', 50_000)],
  ["a list of 1 MB", "application/json", `[${filled('{"id":1,"name":"a"},', maxBodyBytes - 3)}1]`],
  ["JSON nested 524,288 deep", "application/json", "[".repeat(half) + "]".repeat(half)],
  ["HTML nested 209,714 deep", "text/html", filled("<div>")],
  ["1 MB of short texts", "text/html", filled("<b>at x")],
  ["1 MB of scripts", "text/html", filled("<script></script>")],
  ["1 MB of unclosed tags", "text/html", filled("<a ")],
  ["256 MB in gzip", "application/json", gzipSync(zeros), "gzip"],
  [
    "256 MB in Brotli",
    "application/json",
    brotliCompressSync(zeros, { params: { [constants.BROTLI_PARAM_QUALITY]: 2 } }),
    "br",
  ],
]

export function reportBodies(): void {
  for (const [name, type, body, encoding = "identity"] of bodies) {
    const headers = Object.entries({ "content-type": type, "content-encoding": encoding })
    const sample = {
      request: { method: "GET", target: "/", headers: [] },
      response: { status: 200, headers: headers.map(([key, value]) => asHeader(key, key, value)) },
      body: Buffer.from(body),
      signals: { content: true, protection: true },
    } as unknown as Sample
    const times = Array.from({ length: 5 }, () => {
      const before = process.threadCpuUsage()
      inspect(sample)
      const { user, system } = process.threadCpuUsage(before)
      return (user + system) / 1_000
    })
    console.log(`${name}: ${median(times).toFixed(1)}ms`)
  }
}
