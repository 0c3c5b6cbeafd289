import type { Browser } from "playwright-core"
import { loadPage } from "./load-page.ts"
import { newProblems, type PageLoad, regressions } from "./problems.ts"
import { type CheckRequest, type CheckResult, print } from "./protocol.ts"

const attempts = 3

/** The browser check: loads each page of a region's new release, and of the previous one if there are problems. */
export async function checkPages(browser: Browser, request: CheckRequest): Promise<CheckResult> {
  for (const path of request.pages) {
    const messages = (await checkPage(browser, request, path)).map(({ message }) => message)
    if (messages.length === 0) continue
    const failure = `page ${path}: ${messages.slice(0, 3).join("; ")}`
    print(failure)
    return { failure }
  }
  print("The browser check passed.")
  return {}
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
