import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { copiedData } from "./copied-data.ts"
import type { Description } from "./describe-project.ts"
import type { Plan } from "./plan.ts"
import { catalogOf } from "./variables/catalog.ts"
import { checklist, configurationLines, type Line } from "./variables/checklist.ts"
import { scopeOf } from "./variables/configuration.ts"

const enableBrowserCheck = `to check pages in a browser before each release, ${installBrowser}; then add "browser: { pages: [/] }" to immunity.yaml`

/** What the user must know about a new immunity.yaml. */
export function creationReport({
  project,
  plan,
  verdict,
  choices,
  works = false,
}: Description): readonly string[] {
  const notes = [
    ...plan.notes,
    ...(plan.doubts ?? []),
    ...(plan.isFrontend && "problem" in findBrowser() ? [enableBrowserCheck] : []),
  ]
  return [
    `Created immunity.yaml${plan.by === "" ? "" : ` from ${plan.by}`}.`,
    ...choices,
    ...(plan.leftOut?.length ? ["Left out:", ...plan.leftOut.map((part) => `  ${part}`)] : []),
    ...verdict,
    ...(plan.release === undefined ? [] : [whatIsCopied(plan)]),
    ...notes.map((note) => `! ${note}`),
    ...checklist(plan, catalogOf(scopeOf(project, plan), plan), works),
  ]
}

export const configurationOf = ({ plan, project, port, host }: Omit<Description, "file">): readonly Line[] =>
  configurationLines(plan, catalogOf(scopeOf(project, plan), plan), port, host)

function whatIsCopied(plan: Plan): string {
  const copied = copiedData(plan)
  return "what" in copied
    ? `Each migration is first tried on a copy of ${copied.what}, and a snapshot from before it stays on the server for 7 days. To turn that off, remove release.copy.`
    : `Migrations get no trial and no snapshot, because ${copied.notCopiedBecause}. If that changes, set release.copy to true.`
}
