import { setTimeout as sleep } from "node:timers/promises"
import type { Browser, Page, Route } from "playwright-core"
import { PageActivity } from "./page-activity.ts"
import type { PageLoad, Problem } from "./problems.ts"
import { singleLine } from "./protocol.ts"
import { watchProblems } from "./watch-problems.ts"

const loadTimeoutMs = 45_000
const settleTimeoutMs = 5_000
const maxProblems = 100

type Report = (kind: Problem["kind"], message: string) => void

/** Loads a page in a fresh profile. Throws if the browser fails, because that says nothing about the page. */
export async function loadPage(browser: Browser, origin: string, path: string): Promise<PageLoad> {
  const context = await browser.newContext({ acceptDownloads: false, serviceWorkers: "block" })
  const page = await context.newPage()
  const problems = new Map<string, Problem>()
  const report: Report = (kind, text) => {
    const message = singleLine(text.replaceAll(origin, "")).slice(0, 300)
    if (problems.size < maxProblems) problems.set(message, { kind, message })
  }
  let crashed = false
  page.on("crash", () => {
    crashed = true
  })
  const isOwn = (url: string): boolean => URL.parse(url)?.origin === origin
  watchProblems(page, isOwn, report)
  page.on("request", (request) => {
    if (request.isNavigationRequest() && request.frame() === page.mainFrame() && !isOwn(request.url()))
      report("redirect", `redirects to ${URL.parse(request.url())?.origin}`)
  })
  await page.route((url) => url.origin !== origin, limitThirdParty)
  const failure = await Promise.race([
    visit(page, origin, path, report).catch((error: Error) => error.message.split("\n")[0]),
    sleep(loadTimeoutMs, `timed out after ${loadTimeoutMs / 1_000}s`, { ref: false }),
  ])
  if (failure !== undefined) report("unavailable", `did not load: ${failure.replace("page.goto: ", "")}`)
  const found = [...problems.values()]
  // Closing has no timeout of its own.
  await Promise.race([context.close(), sleep(settleTimeoutMs, undefined, { ref: false })])
  if (crashed || !browser.isConnected()) throw new Error(`the browser crashed while loading ${path}`)
  const redirect = found.find(({ kind }) => kind === "redirect")
  return redirect ? [redirect] : found
}

async function visit(page: Page, origin: string, path: string, report: Report): Promise<undefined> {
  const activity = new PageActivity(page)
  const response = await page.goto(origin + path, { waitUntil: "domcontentloaded", timeout: 0 })
  const status = response?.status() ?? 200
  if (status >= 400) return void report(status >= 500 ? "unavailable" : "status", `returned ${status}`)
  await activity.settled()
  for (let waitedMs = 0; waitedMs < settleTimeoutMs; waitedMs += 250) {
    // Evaluation fails while the page is navigating.
    if (await page.evaluate(hasVisibleContent).catch(() => false)) return
    await sleep(250)
  }
  report("blank", "the page is blank")
}

const hasVisibleContent = `(function search(root) {
  return [...root.querySelectorAll("*")].some((element) => {
    if (element.shadowRoot && search(element.shadowRoot)) return true
    const { width, height } = element.getBoundingClientRect()
    if (width <= 1 || height <= 1 || !element.checkVisibility({ visibilityProperty: true })) return false
    return element.matches("img, svg, canvas, video, iframe, embed, object, input, textarea, select, button") ||
      [...element.childNodes].some((node) => node.nodeType === Node.TEXT_NODE && node.data.trim() !== "")
  })
})(document)`

/** A third-party script or stylesheet that hangs would otherwise block the whole page. */
async function limitThirdParty(route: Route): Promise<void> {
  try {
    if (!["script", "stylesheet"].includes(route.request().resourceType())) return await route.continue()
    await route.fulfill({ response: await route.fetch({ timeout: settleTimeoutMs, maxRedirects: 0 }) })
  } catch {
    await route.abort().catch(() => undefined)
  }
}
