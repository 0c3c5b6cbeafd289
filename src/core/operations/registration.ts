import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { canonicalJson } from "../model/canonical-json.ts"
import { statusPrefix } from "../model/commit-checks.ts"
import type { AppName } from "../model/ids.ts"
import { maxima } from "../model/maxima.ts"
import { type Application, type Source, sameSource } from "../state/application.ts"
import type { Command, SourceChange } from "../state/input.ts"
import { nameOf, namesOf } from "../state/names.ts"
import { notYetGone } from "./remove.ts"

/** The source may be corrected until its first commit is read. */
export function addApp(draft: Draft, source: Source): Refusal | undefined {
  const { removed, source: known } = draft.state
  const leaving = notYetGone(draft.state) ?? refusalOfChecks(draft.state, source)
  if (leaving) return leaving
  if (draft.state.external)
    return refuse(
      "wrong-phase",
      `another system deploys ${draft.state.app}; remove it first, or choose another name`,
    )
  const same = sameSource(known, source)
  if (same && known.preview && source.preview && !removed) {
    draft.add({ type: "app-added", source }, "the preview's expiry time changed")
    return undefined
  }
  if (known.url !== "" && (same || draft.state.commits.length > 0))
    return refuse(
      "wrong-phase",
      `${draft.state.app} was already added from ${known.url}. To add another application, give it another name. To change the source of this one, see: immunity app source --help`,
    )
  draft.add(
    { type: "app-added", source },
    removed
      ? "added again"
      : known.url === ""
        ? "added"
        : `replaces ${known.url}, from which no commit was read`,
  )
  return undefined
}

/** Whether another application has the name is not known here; the engine checks that. */
export function renameApp(draft: Draft, name: AppName, reason: string): Refusal | undefined {
  const { state } = draft
  if (name === nameOf(state)) return undefined
  if (state.source.preview)
    return refuse("wrong-phase", `${state.app} is a preview, which is named after its branch`)
  const names = namesOf(state)
  if (names.length >= maxima.names && !names.includes(name))
    return refuse(
      "wrong-phase",
      `${state.app} has had ${maxima.names} names, which is the limit; choose one of them: ${names.join(", ")}`,
    )
  draft.add({ type: "app-renamed", name }, reason)
  return undefined
}

export function changeSource(
  draft: Draft,
  command: Extract<Command, { type: "change-source" }>,
): Refusal | undefined {
  const { state } = draft
  if (state.external) return refuse("wrong-phase", `another system deploys ${state.app}, so it has no source`)
  const source = changedSource(state.source, command)
  if (canonicalJson(source) === canonicalJson(state.source)) return undefined
  const refusal = refusalOfChecks(state, source)
  if (!refusal) draft.add({ type: "source-changed", source }, command.reason)
  return refusal
}

export function changedSource(known: Source, change: SourceChange): Source {
  const { url = known.url, branch = known.branch, folder = known.folder, checks = known.checks } = change
  return {
    url,
    branch,
    ...(folder && { folder }),
    ...(known.preview && { preview: known.preview }),
    ...(checks?.length && { checks: [...new Set(checks)] }),
  }
}

function refusalOfChecks(app: Application, { checks = [] }: Source): Refusal | undefined {
  const own = checks.find((name) =>
    namesOf(app).some((known) => `${name}/`.startsWith(`${statusPrefix}${known}/`)),
  )
  return own === undefined
    ? undefined
    : refuse(
        "bad-request",
        `the check "${own}" is Immunity's own status of ${app.app}, which is reported only after the checks have passed; name a check of your CI`,
      )
}
