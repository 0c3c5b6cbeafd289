// `init` for a product of Compose files: proposes a file, asks about it, and corrects it in a trial.
import { resolve } from "node:path"
import { commitBelow } from "../../../config/compose/commit.ts"
import { layoutOf } from "../../../core/model/build-root.ts"
import { workingFiles } from "../../../lib/commit-files.ts"
import { freeBytes } from "../../../lib/free-memory.ts"
import type { Description, InitOptions } from "../description.ts"
import type { Settings } from "../pipeline-file.ts"
import { productionValues } from "../production-env.ts"
import type { Project } from "../project.ts"
import { copiesQuestion, listIn, type Questions } from "../questions.ts"
import { isApi, triedWith } from "../trial/choice.ts"
import { isExplorable } from "../trial/judge-site.ts"
import { fails, type Verdict } from "../verdict.ts"
import { linesOf, needsOf } from "./configuration.ts"
import { correctionOf, withObservations } from "./corrections.ts"
import { type Draft, draftOf, type Setting, secretGenerator } from "./draft.ts"
import { hostsNamedBy } from "./entry.ts"
import type { Candidate } from "./files.ts"
import { judgeProduct } from "./judge-product.ts"
import { ProductTrials } from "./product-trials.ts"
import type { Proposal } from "./proposal.ts"
import { propose } from "./propose.ts"
import { type Replies, review } from "./review.ts"
import { stages } from "./run-product.ts"
import { tableOf } from "./table.ts"

export type Place = Pick<Settings, "app" | "ports"> & {
  readonly project: Project
  readonly root: string | undefined
  readonly names: readonly string[]
  readonly engine: string | undefined
  readonly questions: Questions
}

const maxRuns = 7

export async function describeProduct(
  candidate: Candidate,
  place: Place,
  options: InitOptions,
): Promise<Description> {
  const { project, names, questions, root, engine, app } = place
  const files = workingFiles("immunity.yaml")
  const repository = { project, names, commit: commitBelow(layoutOf(files.folder, root)?.root ?? "", files) }
  const named = candidate.services
    .flatMap(hostsNamedBy)
    .find((host) => !/localhost|example|your|\.local$/.test(host))
  const host = options.host ?? (await options.askForHost?.(named))
  const common = {
    ...place,
    ...{ host, files, notify: options.notify, test: options.test },
    generate: secretGenerator(),
    memory: options.memory ?? freeBytes(),
  }
  const proposeFor = ({ answers, given }: Replies) => {
    const { proposal, services } = propose(repository, candidate.files, answers)
    const setting: Setting = { ...common, services, given }
    return { proposal, services, setting, draft: draftOf(proposal, setting) }
  }
  let replies: Replies = { answers: { ...options, host }, given: { ...productionValues(), ...options.set } }
  const { singletonBecause } = proposeFor(replies).proposal
  const copies = await questions.ask(
    copiesQuestion(options.copies === undefined ? singletonBecause : undefined),
  )
  if (questions.hasTerminal && (copies === "1") !== (singletonBecause !== undefined))
    replies = { ...replies, answers: { ...replies.answers, copies } }
  if (questions.hasTerminal) replies = await review(replies, proposeFor)
  const first = proposeFor(replies)
  const untried = (verdict: Verdict | undefined): Outcome => ({ ...first, verdict })
  const { proposal, draft, verdict } = !first.draft.policy
    ? untried(fails(first.draft.problems.join(".\n  ")))
    : !options.trial
      ? untried(undefined)
      : engine === undefined
        ? untried({ kind: "untried", because: "no Docker socket was found" })
        : await triedWith(untried, async () => {
            await using trials = new ProductTrials(
              { app, project, engine, folder: resolve(root ?? ".") },
              options,
            )
            return await correctedInTrial(first.proposal, first.setting, trials, {
              ...options,
              ...replies.answers,
            })
          })
  const table = tableOf(proposal, first.services, draft.policy, draft.configuration)
  const isKnown =
    questions.hasTerminal &&
    table.join() ===
      tableOf(first.proposal, first.services, first.draft.policy, first.draft.configuration).join()
  const changing =
    "To change this, edit immunity.yaml, or delete it and use --from, --role, --service, --release, --data, --copies or --set."
  return {
    ...{ app, verdict, file: draft.file, by: candidate.files.join(" and ") },
    choices: isKnown ? [] : [...questions.choices, "", ...table, changing, ""],
    remarks: remarksOn(proposal, draft),
    notes: [
      ...(draft.policy && verdict?.kind !== "fails" ? draft.warnings : []),
      ...(named && !host
        ? [
            `production has no domain, although the project names ${named}; add host to its region, and to the addresses in production.env`,
          ]
        : []),
    ],
    configuration: linesOf(draft.configuration?.values ?? []),
    needs: needsOf(draft.configuration),
  }
}

type Outcome = { readonly proposal: Proposal; readonly draft: Draft; readonly verdict: Verdict | undefined }

/** A guess that does not get further than the run before it is withdrawn. */
async function correctedInTrial(
  first: Proposal,
  setting: Setting,
  trials: ProductTrials,
  options: InitOptions,
): Promise<Outcome> {
  const { project, services, host } = setting
  const chosen = listIn(options.role).map((pair) => pair.replace(/\s*=.*/, ""))
  const tried = new Set<string>()
  let beforeGuess: (Outcome & { readonly reach: number }) | undefined
  for (let proposal = first; ; ) {
    tried.add(JSON.stringify(proposal))
    const draft = draftOf(proposal, setting)
    if (!draft.policy) return beforeGuess ?? { proposal, draft, verdict: fails(draft.problems.join(".\n  ")) }
    const { policy, configuration, warnings, url } = draft
    const run = await trials.run(policy, configuration.values, url, Boolean(proposal.needsStandIns))
    const open = configuration.values.flatMap(({ key, text }) => (text === undefined ? key : []))
    const found = correctionOf({
      ...run,
      proposal,
      services,
      chosen,
      domain: host,
      hasOpenValues: open.length > run.standIns.length,
    })
    const correction =
      found && tried.size < maxRuns && !tried.has(JSON.stringify(found.proposal)) ? found : undefined
    const observed = withObservations(proposal, run, options.copies === undefined)
    const isConditional =
      run.standIns.length > 0 ||
      (Object.keys(productionValues()).length > 0 &&
        configuration.values.some(({ key, text }) => text !== undefined && !(key in productionValues())))
    const verdict = judgeProduct(
      { ...run, needsToRunAlone: false },
      {
        project,
        services,
        policy,
        warnings,
        open,
        isConditional,
        isApi: !correction && (await isApi(run.front, options)),
      },
    )
    const explores =
      options.exploration === "assume" ||
      (options.exploration === "try" &&
        typeof run.recording === "object" &&
        isExplorable(run.recording) &&
        !options.login)
    const final = draftOf(observed, setting, { memory: run.failure ? undefined : run.memory, explores })
    const reach = run.failure
      ? stages.indexOf(run.failure.stage)
      : stages.length + Number(verdict.kind !== "fails") + Math.min(1, run.tables?.after ?? 0)
    const outcome = { proposal: observed, draft: final, verdict, reach }
    const best = beforeGuess && beforeGuess.reach >= reach ? beforeGuess : outcome
    if (!correction) return best
    trials.report(`  ${correction.because}`)
    // The proposal of a failed release command is not one to return to.
    if (run.failure?.stage !== "release" || proposal.isReleaseDeclared)
      beforeGuess = correction.isGuess ? best : undefined
    proposal = correction.proposal
  }
}

function remarksOn(proposal: Proposal, draft: Draft): readonly string[] {
  if (!draft.policy) return []
  const { policy, configuration } = draft
  const hosts = policy.regions.at(-1)?.hosts ?? []
  return [
    proposal.release !== undefined &&
      (policy.releaseCommand?.copy
        ? "Each migration is first tried on a copy of the data, and a snapshot from before it stays on the server for 7 days. To turn that off, remove release.copy."
        : `Migrations get no trial and no snapshot, because ${draft.copiesData ? "that would start a second copy" : "only PostgreSQL and SQLite can be copied"}.`),
    policy.explore && "A browser will explore each release.",
    hosts.length > 1 && `Point ${hosts.join(" and ")} at the server.`,
    configuration.values.length > 0 &&
      policy.run.services?.length &&
      "Each region gets its own empty databases.",
  ].filter((text) => typeof text === "string")
}
