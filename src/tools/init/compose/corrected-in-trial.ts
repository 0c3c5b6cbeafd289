import { findBrowser } from "../../../browser/find-browser.ts"
import type { InitOptions } from "../description.ts"
import { productionValues } from "../production-env.ts"
import { listIn } from "../questions.ts"
import { isApi } from "../trial/choice.ts"
import { isExplorable } from "../trial/judge-site.ts"
import { fails, type Verdict } from "../verdict.ts"
import { correctionOf, withObservations } from "./corrections.ts"
import { type Draft, draftOf, type Seen, type Setting } from "./draft.ts"
import { type Circumstances, judgeProduct } from "./judge-product.ts"
import type { ProductTrials } from "./product-trials.ts"
import type { Proposal } from "./proposal.ts"
import { type ProductRun, stages } from "./run-product.ts"
import { releaseAnswer } from "./table.ts"
import { keysLacking, openKeys } from "./values.ts"

export type Outcome = {
  readonly proposal: Proposal
  readonly draft: Draft
  readonly verdict: Verdict | undefined
  readonly seen?: Seen
}

const maxRuns = 7

/** Runs a proposal until nothing is left to correct. A guess that gets no further than the run before it is withdrawn. */
export async function correctedInTrial(
  first: Proposal,
  setting: Setting,
  trials: ProductTrials,
  options: InitOptions,
): Promise<Outcome> {
  const { project, services, host: domain } = setting
  const chosen = listIn(options.role).map((pair) => pair.replace(/\s*=.*/, ""))
  const [tried, written] = [new Set<string>(), productionValues()]
  let beforeGuess: (Outcome & { readonly reach: number }) | undefined
  let failedMigration: Circumstances["failedMigration"]
  for (let proposal = first; ; ) {
    tried.add(JSON.stringify(proposal))
    const draft = draftOf(proposal, setting)
    if (!draft.policy) return beforeGuess ?? { proposal, draft, verdict: fails(draft.problems.join(".\n  ")) }
    const {
      policy,
      configuration: { values },
      warnings,
      url,
    } = draft
    const run = await trials.run(policy, values, url, Boolean(proposal.needsStandIns))
    const hasOpenValues = openKeys(values).length > run.standIns.length
    const found = correctionOf({ ...run, proposal, services, chosen, domain, hasOpenValues })
    const correction = tried.size < maxRuns && !tried.has(JSON.stringify(found?.proposal)) ? found : undefined
    // An existing production.env is not completed.
    const isIncomplete = Object.keys(written).length > 0 && keysLacking(values, written).length > 0
    const circumstances = {
      ...{ project, services, policy, warnings, values, failedMigration },
      isConditional: run.standIns.length > 0 || isIncomplete,
      isApi: !correction && (await isApi(run.front, options)),
    }
    // The file that is written allows only one copy then.
    const verdict = judgeProduct({ ...run, needsToRunAlone: false }, circumstances)
    const observed = withObservations(proposal, run, options.copies === undefined)
    const seen = {
      memory: run.failure ? undefined : run.memory,
      explores: canExplore(run, verdict, options),
      signIn: typeof run.recording === "object" ? run.recording.signIn : undefined,
    }
    const outcome = {
      proposal: observed,
      draft: draftOf(observed, setting, seen),
      verdict,
      seen,
      reach: reachOf(run, verdict),
    }
    const best = beforeGuess && beforeGuess.reach >= outcome.reach ? beforeGuess : outcome
    if (!correction) return best
    trials.report(`  ${correction.because}`)
    // A guessed release command that has failed is nothing to return to.
    if (run.failure?.stage === "release" && !proposal.isReleaseDeclared)
      failedMigration ??= { ...run.failure, command: releaseAnswer(proposal.release) }
    else beforeGuess = correction.isGuess ? best : undefined
    proposal = correction.proposal
  }
}

/** How far a run has got. */
const reachOf = ({ failure, tables }: ProductRun, verdict: Verdict): number =>
  failure
    ? stages.indexOf(failure.stage)
    : stages.length + Number(verdict.kind !== "fails") + Number(Boolean(tables?.after))

/**
 * An exploration cannot pass a proxy's password. A product that does not work yet gets one, because the owner goes on
 * with `init --check`, which changes no file, and a release that cannot be explored is not delayed.
 */
function canExplore(
  { recording }: ProductRun,
  verdict: Verdict,
  { exploration, login, api }: InitOptions,
): boolean {
  if (exploration !== "try") return exploration === "assume"
  if (login) return false
  if (typeof recording === "object" && isExplorable(recording)) return true
  return verdict.kind === "fails" && !api && !("problem" in findBrowser())
}
