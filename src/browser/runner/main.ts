// The confined process that drives the browser. It runs from a copy of this folder, so it imports only types from
// outside. If it fails, the last line of its output is the reason.
import { accessSync, constants, readFileSync, statfsSync, writeFileSync } from "node:fs"
import { type Browser, chromium } from "playwright-core"
import { checkPages } from "./check-pages.ts"
import { record } from "./explorer/record.ts"
import { replay } from "./explorer/replay.ts"
import { isolationFlags } from "./explorer/site.ts"
import { print, type RunnerRequest, requestFile, resultFile } from "./protocol.ts"

try {
  const request = JSON.parse(readFileSync(requestFile, "utf8")) as RunnerRequest
  const browser = await launch(request.kind === "check" ? [] : isolationFlags(request.site))
  const result = await carryOut(browser, request).finally(() => browser.close())
  writeFileSync(resultFile, JSON.stringify(result))
} catch (error) {
  const lines = String(error).split("\n")
  for (const line of lines) print(line)
  print(lines.find((line) => /FATAL|error while loading/.test(line)) ?? lines[0] ?? "")
  process.exitCode = 1
}

function launch(flags: readonly string[]): Promise<Browser> {
  const options = {
    executablePath: process.env.IMMUNITY_BROWSER,
    timeout: 30_000,
    args: ["--disable-gpu", "--disable-quic", ...flags],
    // Playwright would put shared memory on the disk, which makes every frame and response slower.
    ignoreDefaultArgs: hasSharedMemory() ? ["--disable-dev-shm-usage"] : [],
    // Chromium creates a socket in TMPDIR, and the absolute path can exceed the length limit for sockets.
    env: { ...process.env, TMPDIR: "." },
  }
  // Chromium's own sandbox is unavailable to root and in most containers. The job's confinement still applies.
  return chromium.launch({ ...options, chromiumSandbox: true }).catch(() => chromium.launch(options))
}

/** A container has only 64 MB of it by default, with which Chromium crashes. */
function hasSharedMemory(): boolean {
  try {
    accessSync("/dev/shm", constants.W_OK)
    const { bavail, bsize } = statfsSync("/dev/shm")
    return bavail * bsize >= 400 * 1024 ** 2
  } catch {
    return false
  }
}

function carryOut(browser: Browser, request: RunnerRequest): Promise<object> {
  if (request.kind === "check") return checkPages(browser, request)
  return request.kind === "record" ? record(browser, request) : replay(browser, request)
}
