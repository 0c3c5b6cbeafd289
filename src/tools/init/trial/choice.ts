import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { engines } from "../../../data/engines/index.ts"
import { errorText } from "../../../lib/error-text.ts"
import { Stop } from "../../../lib/exit.ts"
import { findNamespaces } from "../../../preflight/throwaway/namespaces.ts"
import { ThrowawayUnavailable } from "../../../preflight/throwaway/unavailable.ts"
import type { InitOptions } from "../description.ts"
import { isImage, type Plan } from "../plan.ts"
import { progress } from "../progress.ts"
import { askChoice } from "../questions.ts"
import { askForAccess, explorationRemark } from "../sign-in.ts"
import { catalogOf, variableNamed } from "../variables/catalog.ts"
import { productionValue } from "../variables/checklist.ts"
import { scopeOf } from "../variables/configuration.ts"
import { externalUses } from "../variables/declarations.ts"
import { fails, trialNotice, type Verdict } from "../verdict.ts"
import { isUsed } from "./connections.ts"
import { type FrontPage, lacksFrontPage } from "./front-page.ts"
import { judgeSite } from "./judge-site.ts"
import { isBroken } from "./run-report.ts"
import { runTrial, type TrialOptions } from "./trial.ts"
import type { Works } from "./trial-state.ts"

/** The guess to write, how far it is proven, and sentences about it. */
export type Choice = {
  readonly plan: Plan
  readonly verdict: Verdict | undefined
  readonly remarks: readonly string[]
}

const withoutIsolation =
  "If the project names no real database, --trial-network runs the trial without isolation"

type Place = Omit<TrialOptions, "report" | "isIsolated" | "exploration" | "login" | "given">

export async function chooseByTrial(first: Plan, place: Place, options: InitOptions): Promise<Choice> {
  const untried = (verdict: Verdict): Choice => ({ plan: first, verdict, remarks: [] })
  if (isImage(first) && place.engine === undefined)
    return untried({
      kind: "untried",
      because:
        "no Docker or Podman socket was found; without one, delete the file and run immunity init --from source",
    })
  const isIsolated = !options.trialNetwork
  const namespaces = isIsolated && !isImage(first) ? findNamespaces() : {}
  if ("missing" in namespaces)
    return untried({ kind: "untried", because: `${namespaces.missing}. ${withoutIsolation}` })
  return triedWith(untried, async () => {
    const { exploration, login, set: given = {} } = options
    const result = await (async () => {
      using steps = progress()
      steps.report(trialNotice)
      return await runTrial(first, { ...place, isIsolated, exploration, login, given, report: steps.report })
    })()
    if (result.kind === "untried") return untried({ kind: "untried", because: result.because })
    if (result.kind === "stopped")
      return { plan: result.plan, verdict: fails(result.problem, result.log), remarks: [] }
    const catalog = catalogOf(scopeOf(place.project, result.plan), result.plan)
    const isProvided = (name: string): boolean =>
      name in given ||
      (place.existing
        ? name in place.existing.values
        : productionValue(variableNamed(catalog, name), place.address) !== undefined)
    const { explore } = result.plan
    const signIn = result.exploration?.recording?.signIn
    const access =
      explore && !place.existing ? await askForAccess(signIn, options.askForHost !== undefined) : undefined
    const remark = access ? explorationRemark(signIn, access) : result.exploration?.remark
    return {
      plan: { ...result.plan, doubts: [], explore: explore && { ...explore, ...access } },
      verdict: verdictOf(result, isProvided, await isApi(result.site?.front, options)),
      remarks: remark === undefined ? [] : [remark],
    }
  })
}

/** A failure of this machine is no verdict on the file. */
export async function triedWith<T>(untried: (verdict: Verdict) => T, trial: () => Promise<T>): Promise<T> {
  try {
    return await trial()
  } catch (error) {
    if (error instanceof Stop) throw error
    const because =
      error instanceof ThrowawayUnavailable
        ? error.message
        : `the trial run failed on this machine: ${errorText(error)}`
    return untried({ kind: "untried", because })
  }
}

/** Only the owner knows whether a missing front page is a fault. */
export async function isApi(
  front: FrontPage | undefined,
  { api = false, askForHost }: InitOptions,
): Promise<boolean> {
  if (api || !front || !lacksFrontPage(front) || !askForHost) return api
  const question = `${front.url} returns HTTP ${front.status}. Is this an API without a front page?`
  return (
    (await askChoice(question, [
      ["no", "No, it should show a page"],
      ["yes", "Yes"],
    ])) === "yes"
  )
}

function verdictOf(result: Works, isProvided: (variable: string) => boolean, isApi: boolean): Verdict {
  const { plan, site, connections, exploration, log } = result
  const { services: uses = [] } = plan
  const titles = (isCalled: boolean): string =>
    uses
      .flatMap((use) => (isUsed(use, connections) === isCalled ? engines[use.name].title : []))
      .join(" and ")
  const others = site?.otherPages.filter((one) => !isBroken(one)).length ?? 0
  const evidence = [
    titles(true) && `it used a disposable ${titles(true)}`,
    site
      ? isImage(plan)
        ? "the image started"
        : `${site.health?.path} passed the health check`
      : "it kept running",
    plan.processes?.length && `${plan.processes.map(({ name }) => name).join(" and ")} kept running`,
    others > 0 && `${others} other ${others === 1 ? "page" : "pages"} loaded`,
  ].filter((part) => typeof part === "string" && part !== "")
  return judgeSite(
    {
      ...{ isApi, front: site?.front, isSplit: false, leftOut: plan.leftOut ?? [] },
      recording:
        exploration?.recording ??
        (site?.front.isHtml ? "no browser was used" : "its front page is no HTML page"),
      foreignPaths: plan.paths?.map(({ prefix }) => prefix),
      explain: (problem) => fails(problem, diagnose(log)?.isError ? log : ""),
    },
    {
      evidence: evidence.map(String),
      isConditional:
        externalUses(plan).length > 0 || Boolean(plan.variables?.some((name) => !isProvided(name))),
      notTried: [
        ...(titles(false) ? [`the variables of ${titles(false)}, because it did not connect`] : []),
        ...(site ? ["uploading a file"] : []),
      ],
    },
  )
}
