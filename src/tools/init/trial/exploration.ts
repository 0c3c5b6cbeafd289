import { findBrowser, installBrowser } from "../../../browser/find-browser.ts"
import type { Run } from "../../../core/exploration/run.ts"
import { type Built, explorationSpec } from "../../../core/exploration/spec.ts"
import { errorText } from "../../../lib/error-text.ts"
import { ReleaseBrowser, type ReleaseBrowserOptions } from "../../../preflight/exploration/release-browser.ts"
import type { Plan } from "../plan.ts"
import { externalUses } from "../variables/declarations.ts"
import type { Exploration } from "./trial-state.ts"

const trialSteps = 30

/** The values are committed, so a random secret is replaced by one that nobody can take for a real one. */
export const standInsOf = (plan: Plan, values: Readonly<Record<string, string>>): Plan["explore"] => ({
  services: externalUses(plan).map(({ name }) => name),
  env: Object.fromEntries(
    Object.entries(values).map(([name, value]) => [
      name,
      value
        .replace(/^[\da-f]{64}$/, "0123456789abcdef".repeat(4))
        .replace(/(?<=^base64:).{43}/, "A".repeat(43)),
    ]),
  ),
})

/** Explores the release briefly. `verdict` says how far that got, or why it is not enabled. */
export async function tryExploration(
  built: Built,
  options: Pick<ReleaseBrowserOptions, "artifactsIn" | "engine" | "hidden">,
  report: (progress: string) => void,
): Promise<Exploration & { readonly works: boolean }> {
  const { explore } = built.policy
  const disabled = (because: string) => ({
    works: false,
    verdict: `Releases will not be explored in a browser, because ${because}. See docs/analysis/exploration.md`,
  })
  if (!explore || "problem" in findBrowser()) return disabled(`there is none; ${installBrowser}`)
  report("Exploring it in a browser")
  const { candidate, settings } = explorationSpec(built, built, { ...explore, steps: trialSteps })
  await using browser = new ReleaseBrowser(settings, {
    ...options,
    signal: new AbortController().signal,
  })
  try {
    const { run, signIn, submittedForms } = await browser.record({ ...candidate, name: "the application" })
    const pages = new Set(run.observations.map(({ page }) => page)).size
    if (run.controls.length === 0 && run.observations.every(({ hasElements }) => !hasElements))
      return disabled("its first page has no link, button or form")
    const reach = `it ${signIn === "succeeded" ? "signed in, " : ""}opened ${pages} ${pages === 1 ? "page" : "pages"} and submitted ${submittedForms} ${submittedForms === 1 ? "form" : "forms"}`
    const advice = signIn === "failed" ? " It could not sign in: set explore.seed and explore.account." : ""
    return {
      works: true,
      saving: savingIn(run),
      verdict: `A browser will explore each release. In a short trial, ${reach}.${advice}`,
    }
  } catch (error) {
    return disabled(errorText(error))
  }
}

/** A marker on a page that was loaded anew shows that the application has stored what was typed. */
function savingIn({ observations }: Run): string | undefined {
  const writes = observations.flatMap(({ requests }) =>
    requests.filter(({ endpoint }) => !endpoint.startsWith("GET ")),
  )
  const failed = writes.find(({ status }) => status >= 500)
  if (failed)
    return `Saving was tried, and failed: ${failed.endpoint} returned HTTP ${failed.status}. The trial has no network, which may be the cause.`
  if (writes.length === 0) return undefined
  const isStored = observations.some(
    ({ entered, requests }, at) =>
      requests.some((request) => writes.includes(request)) &&
      observations
        .slice(at)
        .some(
          ({ isFresh, markers }) =>
            isFresh && entered.some(({ marker }) => marker !== undefined && markers.includes(marker)),
        ),
  )
  return isStored
    ? "Saving was tried: a browser submitted a form, and found its text on a page that it loaded afterwards."
    : "Saving was tried, but not confirmed: a browser submitted a form, and did not find its text again."
}
