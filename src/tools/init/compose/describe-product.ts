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
import { copiesQuestion, type Questions } from "../questions.ts"
import { askForAccess, explorationRemark } from "../sign-in.ts"
import { triedWith } from "../trial/choice.ts"
import { fails, type Verdict } from "../verdict.ts"
import { linesOf, needsOf } from "./configuration.ts"
import { correctedInTrial, type Outcome } from "./corrected-in-trial.ts"
import { type Draft, draftOf, type Setting, secretGenerator } from "./draft.ts"
import { hostsNamedBy } from "./entry.ts"
import type { Candidate } from "./files.ts"
import { ProductTrials } from "./product-trials.ts"
import type { Proposal } from "./proposal.ts"
import { propose } from "./propose.ts"
import { type Replies, review } from "./review.ts"
import { tableOf } from "./table.ts"

export type Place = Pick<Settings, "app" | "ports"> & {
  readonly project: Project
  readonly root: string | undefined
  readonly names: readonly string[]
  readonly engine: string | undefined
  readonly questions: Questions
}

export async function describeProduct(
  candidate: Candidate,
  place: Place,
  options: InitOptions,
): Promise<Description> {
  const { project, names, questions, root, app } = place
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
  const outcome = await tried(first, place, { ...options, ...replies.answers })
  const { proposal, verdict, seen } = outcome
  const access = seen?.explores ? await askForAccess(seen.signIn, questions.hasTerminal) : undefined
  const draft = access ? draftOf(proposal, first.setting, seen, access) : outcome.draft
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
    remarks: remarksOn(proposal, draft, explorationRemark(seen?.signIn, access)),
    notes: [
      ...(draft.policy && verdict?.kind !== "fails" ? draft.warnings : []),
      ...[...(draft.configuration?.routes ?? [])].flatMap(([service, { path }]) =>
        path
          ? `only ${path} leads to ${service}. If visitors need its other paths, such as /media, give it a host instead`
          : [],
      ),
      ...(draft.configuration?.inDevelopment ?? []).map(
        (key) =>
          `${key} is development, so visitors may see error details. If the image runs without that, add ${key}=production to production.env`,
      ),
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

async function tried(
  first: Omit<Outcome, "verdict"> & { readonly setting: Setting },
  { app, project, engine, root }: Place,
  options: InitOptions,
): Promise<Outcome> {
  const untried = (verdict: Verdict | undefined): Outcome => ({ ...first, verdict })
  if (!first.draft.policy) return untried(fails(first.draft.problems.join(".\n  ")))
  if (!options.trial) return untried(undefined)
  if (engine === undefined) return untried({ kind: "untried", because: "no Docker socket was found" })
  return triedWith(untried, async () => {
    await using trials = new ProductTrials({ app, project, engine, folder: resolve(root ?? ".") }, options)
    return await correctedInTrial(first.proposal, first.setting, trials, options)
  })
}

function remarksOn(proposal: Proposal, draft: Draft, exploration: string): readonly string[] {
  if (!draft.policy) return []
  const { policy, configuration } = draft
  const hosts = policy.regions.at(-1)?.hosts ?? []
  return [
    proposal.release !== undefined &&
      (policy.releaseCommand?.copy
        ? "Each migration is first tried on a copy of the data, and a snapshot from before it stays on the server for 7 days. To turn that off, remove release.copy."
        : `Migrations get no trial and no snapshot, because ${whyNoTrial(proposal, draft.copiesData)}.`),
    policy.explore && exploration,
    hosts.length > 1 && `Point ${hosts.join(" and ")} at the server.`,
    configuration.values.length > 0 &&
      policy.run.services?.length &&
      "Each region gets its own empty databases.",
  ].filter((text) => typeof text === "string")
}

function whyNoTrial({ hasSqlite }: Proposal, copiesData: boolean): string {
  if (copiesData) return "there is no room for a second copy, or it serves no HTTP"
  return hasSqlite === undefined
    ? "they need PostgreSQL or SQLite, and only a trial run can find a SQLite file. If there is one, delete immunity.yaml and run immunity init again once the application starts"
    : "only PostgreSQL and SQLite can be copied"
}
