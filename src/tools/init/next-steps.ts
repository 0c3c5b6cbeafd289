import { basename } from "node:path"
import { shellPath } from "../../core/model/shell.ts"
import type { Needs } from "./description.ts"
import { productionFile } from "./production-env.ts"
import { git } from "./project.ts"

type Remote = { readonly url: string; readonly branch: string; readonly folder: string | undefined }

/**
 * Committing the file starts the first release, so any configuration has to be in place before that. `remote` is given
 * on a running server, which deploys that repository instead of the clone.
 */
export function nextSteps(app: string, { imported, secondDatabase }: Needs, remote?: Remote): string {
  if (!remote && !imported) return `Next: immunity validate, commit it, immunity serve, ${adding(app)}`
  const importing = (source: string, comment: string | undefined): string =>
    `immunity config import ${app} ${source} --reason "initial setup"${comment ? `   # ${comment}` : ""}`
  const { source, comment } = imported ?? { source: productionFile, comment: "if it needs variables" }
  return [
    "Next:",
    "immunity validate",
    ...(remote ? [addingRemote(app, remote)] : ["immunity serve", adding(app)]),
    importing(source, comment),
    ...(secondDatabase ? [importing("sandbox.env --region sandbox", secondDatabase)] : []),
    `Commit ${remote ? "and push " : ""}immunity.yaml last: that starts the first release.`,
  ].join("\n  ")
}

const addingRemote = (app: string, { url, branch, folder }: Remote): string =>
  `immunity app add ${shellPath(url)} --name ${app} --branch ${shellPath(branch)}${folder ? ` --path ${shellPath(folder)}` : ""}`

/** The command that adds this repository, with the branch that is checked out. */
function adding(app: string): string {
  const branch = git("symbolic-ref", "--short", "HEAD")
  // Without a branch main, the current branch is the default anyway.
  const isUsual =
    branch === "main" || git("rev-parse", "--verify", "--quiet", "refs/heads/main") === undefined
  const named = basename(process.cwd()) === app ? "" : ` --name ${app}`
  return `immunity app add .${named}${branch === undefined || isUsual ? "" : ` --branch ${branch}`}`
}
