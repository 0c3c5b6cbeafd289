// The confined process of a browser check. It runs from a copy of this folder, so it imports nothing outside it.
import { type Browser, chromium } from "playwright-core"
import { loadPage } from "./load-page.ts"
import { newProblems, type PageLoad, regressions } from "./problems.ts"
import { type CheckRequest, regressionExitCode, singleLine } from "./protocol.ts"

const attempts = 3
const print = (line: string): void => void process.stdout.write(`${singleLine(line)}\n`)

try {
  const request = JSON.parse(process.env.IMMUNITY_BROWSER_CHECK ?? "") as CheckRequest
  const browser = await launch(request.executable)
  const failure = await firstFailure(browser, request).finally(() => browser.close())
  print(failure ?? "The browser check passed.")
  process.exitCode = failure === undefined ? 0 : regressionExitCode
} catch (error) {
  const lines = String(error).split("\n")
  for (const line of lines) print(line)
  print(lines.find((line) => /FATAL|error while loading/.test(line)) ?? lines[0] ?? "")
  process.exitCode = 1
}

function launch(executablePath: string): Promise<Browser> {
  const options = {
    executablePath,
    timeout: 30_000,
    args: ["--disable-gpu", "--disable-quic"],
    // Chromium creates a socket in TMPDIR, and the absolute path can exceed the length limit for sockets.
    env: { ...process.env, TMPDIR: "." },
  }
  // Chromium's own sandbox is unavailable to root and in most containers. The job's confinement still applies.
  return chromium.launch({ ...options, chromiumSandbox: true }).catch(() => chromium.launch(options))
}

async function firstFailure(browser: Browser, request: CheckRequest): Promise<string | undefined> {
  for (const path of request.pages) {
    const messages = (await checkPage(browser, request, path)).map(({ message }) => message)
    if (messages.length > 0) return `page ${path}: ${messages.slice(0, 3).join("; ")}`
  }
  return undefined
}

async function checkPage(browser: Browser, request: CheckRequest, path: string): Promise<PageLoad> {
  const load = async (release: string, origin: string): Promise<PageLoad> => {
    const problems = await loadPage(browser, new URL(origin).origin, path)
    print(`${path} (${release}): ${problems.map(({ message }) => message).join("; ") || "no problems"}`)
    return problems
  }
  const candidate: PageLoad[] = []
  const baseline: PageLoad[] = []
  do {
    const problems = await load("new release", request.candidate)
    candidate.push(problems)
    if (request.baseline && problems.length > 0)
      baseline.push(await load("previous release", request.baseline))
  } while (candidate.length < attempts && newProblems(candidate, baseline).length > 0)
  return regressions(candidate, baseline)
}
