import type { Page, Request } from "playwright-core"

const assetTypes: readonly string[] = ["script", "stylesheet", "image", "font"]

/** Reports a page's uncaught errors, and the files that it fails to load. */
export function watchProblems(
  page: Page,
  isOwn: (url: string) => boolean,
  report: (kind: "exception" | "asset" | "dependency", message: string) => void,
): void {
  let thirdPartyFetchFailed = false
  const failed = (request: Request, reason: string): void => {
    const [type, url = ""] = [request.resourceType(), request.url().split("?")[0]]
    if (isOwn(url)) {
      if (assetTypes.includes(type)) report("asset", `${type} ${url} ${reason}`)
    } else if (type === "script") report("dependency", `third-party script ${url} did not load`)
    else if (type === "fetch") thirdPartyFetchFailed = true
  }
  page.on("pageerror", ({ name, message, stack = "" }) => {
    const frames = stack.match(/(?<=^\s+at .*)https?:\/\/[^\s)]+/gm) ?? []
    if (frames.length > 0 && !frames.some(isOwn)) return
    if (thirdPartyFetchFailed && message === "Failed to fetch") return
    report("exception", `uncaught ${name || "exception"}: ${message}`)
  })
  page.on("requestfailed", (request) => {
    const reason = request.failure()?.errorText
    if (reason !== "net::ERR_ABORTED") failed(request, `failed with ${reason}`)
  })
  page.on("response", (response) => {
    const request = response.request()
    if (response.status() >= 400) failed(request, `returned ${response.status()}`)
    else if (response.ok() && assetTypes.includes(request.resourceType())) {
      if (response.headers()["content-type"]?.startsWith("text/html")) failed(request, "returned HTML")
    }
  })
}
