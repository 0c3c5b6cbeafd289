import { get } from "node:http"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"

/** The default limit of Next.js for the body of a server action. */
export const maxActionBytes = 1024 * 1024

export const isServerAction = ({ method, headers: fields }: RequestHead): boolean =>
  method === "POST" && headerValue(fields, "next-action") !== undefined

/** Only this header proves that no action ran: an action that did run can also respond with 404. */
export const isUnknownAction = ({ headers: fields }: ResponseHead): boolean =>
  headerValue(fields, "x-nextjs-action-not-found") === "1"

const pageTimeoutMs = 5_000
const forwardedForPage: ReadonlySet<string> = new Set(["host", "cookie", "authorization"])

/**
 * Whether an instance serves the request's URL as a page, as it does for every URL to which an action is sent.
 * Without this check, the action's header would lead to any endpoint that a newer release has removed.
 */
export function servesPage(address: string, request: RequestHead, isSecure: boolean): Promise<boolean> {
  const own = request.headers.filter(({ lower }) => forwardedForPage.has(lower))
  const headers = {
    ...Object.fromEntries(own.map(({ lower, value }) => [lower, value])),
    accept: "text/html",
    "x-forwarded-proto": isSecure ? "https" : "http",
  }
  const options = { path: request.target, headers, agent: false, signal: AbortSignal.timeout(pageTimeoutMs) }
  return new Promise<boolean>((resolve, reject) => {
    get(`http://${address}`, options, (page) => {
      resolve(page.statusCode === 200 && /^text\/html/i.test(page.headers["content-type"] ?? ""))
      page.destroy()
    }).on("error", reject)
  }).catch(() => false)
}
