import { findBrowser, installBrowser } from "../../../browser/find-browser.ts"
import { type Built, explorationSpec } from "../../../core/exploration/spec.ts"
import { errorText } from "../../../lib/error-text.ts"
import { ReleaseBrowser, type ReleaseBrowserOptions } from "../../../preflight/exploration/release-browser.ts"
import type { Plan } from "../plan.ts"
import { explorationRemark } from "../sign-in.ts"
import { externalUses } from "../variables/declarations.ts"
import { isExplorable } from "./judge-site.ts"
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

/** Explores the release briefly. `remark` says how far that got, or why it is not enabled. */
export async function tryExploration(
  built: Built,
  options: Pick<ReleaseBrowserOptions, "artifactsIn" | "engine" | "hidden">,
  report: (progress: string) => void,
): Promise<Exploration & { readonly works: boolean }> {
  const { explore } = built.policy
  const disabled = (because: string) => ({
    works: false,
    remark: `Releases will not be explored in a browser, because ${because}. See docs/analysis/exploration.md`,
  })
  if (!explore || "problem" in findBrowser()) return disabled(`there is none; ${installBrowser}`)
  report("Exploring it in a browser")
  const { candidate, settings } = explorationSpec(built, built, { ...explore, steps: trialSteps })
  await using browser = new ReleaseBrowser(settings, {
    ...options,
    signal: new AbortController().signal,
  })
  try {
    const recording = await browser.record({ ...candidate, name: "the application" })
    const { run, signIn, submittedForms } = recording
    const pages = new Set(run.observations.map(({ page }) => page)).size
    if (!isExplorable(recording))
      return { ...disabled("its first page has no link, button or form"), recording }
    const reach = `it ${signIn === "succeeded" ? "signed in, " : ""}opened ${pages} ${pages === 1 ? "page" : "pages"} and submitted ${submittedForms} ${submittedForms === 1 ? "form" : "forms"}`
    return {
      works: true,
      recording,
      remark: `${explorationRemark(signIn)} In a short trial, ${reach}.`,
    }
  } catch (error) {
    return disabled(errorText(error))
  }
}
