import { errorText } from "../lib/error-text.ts"
import { type BrowserEnvironment, runBrowser } from "./run-browser.ts"
import { type CheckRequest, singleLine } from "./runner/protocol.ts"

/** `unavailable`: the browser is missing or failed, so nothing is known about the release. */
export type BrowserOutcome =
  | { readonly kind: "passed" }
  | { readonly kind: "failed"; readonly because: string }
  | { readonly kind: "unavailable"; readonly because: string }

/** Never throws. */
export async function runBrowserCheck(
  request: Omit<CheckRequest, "kind">,
  environment: BrowserEnvironment,
): Promise<BrowserOutcome> {
  try {
    const { failure } = await runBrowser({ ...request, kind: "check" }, environment)
    return failure === undefined ? { kind: "passed" } : { kind: "failed", because: singleLine(failure) }
  } catch (error) {
    return { kind: "unavailable", because: errorText(error) }
  }
}
