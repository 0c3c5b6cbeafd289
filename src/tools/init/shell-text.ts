// The only place that turns a plan into shell text.

import { posix } from "node:path"
import { shellPath, shellQuoted } from "../../core/model/shell.ts"
import { type Install, imageOf, type Plan, type Step } from "./plan.ts"

type Commands = Pick<Plan, "exports" | "folder" | "programs" | "start" | "listen">

/** On a server that others reach, the instance gets its address in HOST. */
export const hostVariable = "$" + "{HOST:-127.0.0.1}"

/** A later step only extends the text, so that a trial can continue its previous build. */
export const buildText = ({ build = [], afterBuild = [] }: Pick<Plan, "build" | "afterBuild">): string =>
  [...build, ...afterBuild]
    .map((step, at) => {
      const text = stepText(step)
      // Without braces, || would swallow the failure of an earlier step.
      const grouped = /\|\||;/.test(text) ? `{ ${text}; }` : text
      if (step.folder !== undefined) return `(cd ${shellPath(step.folder)} && ${grouped})`
      return at === 0 ? text : grouped
    })
    .join(" && ")

function stepText(step: Step): string {
  if ("run" in step) return step.run
  if ("install" in step) return installText(step.install)
  const { file, target, exists } = step.link
  const parent = posix.dirname(file)
  return [
    exists ? `mkdir -p ${pathText(posix.dirname(target))} && mv ${pathText(file)} ${pathText(target)}` : [],
    exists || parent === "." ? [] : `mkdir -p ${pathText(parent)}`,
    `ln -sf ${pathText(posix.relative(parent, target))} ${pathText(file)}`,
  ]
    .flat()
    .join(" && ")
}

/** A name that begins with a dash must not become an option. */
export const pathText = (path: string): string =>
  /^[\w.][\w./-]*$/.test(path) ? path : shellQuoted(`./${path}`)

function installText({ manager, isLocked, isModernYarn, omitsDev, skipsPrepare, isCached }: Install): string {
  const install =
    manager === "npm"
      ? `npm ${isLocked ? "ci" : "install"}${omitsDev ? " --omit=dev" : ""}`
      : isModernYarn
        ? // Plug'n'Play keeps packages in a cache outside the artifact.
          `YARN_NODE_LINKER=node-modules yarn install --${isLocked ? "" : "no-"}immutable`
        : `${manager} install${isLocked ? " --frozen-lockfile" : manager === "pnpm" ? " --no-frozen-lockfile" : ""}`
  const whole = skipsPrepare ? `{ npm pkg delete scripts.prepare && ${install}; }` : install
  return isCached ? `test -d node_modules || ${whole}` : whole
}

/** Undefined for a static site, and for an image that runs its own command. */
export function startText(plan: Commands): string | undefined {
  const { start, listen: { options = [], variables = {} } = {} } = plan
  if (typeof start !== "string") return imageOf(plan)?.command
  // npm takes options before two dashes for itself.
  const separator = options.length > 0 && /^npm (start|run \S+)$/.test(start) ? ["--"] : []
  const own = [start, ...separator, ...options].join(" ")
  return commandText({ ...plan, exports: { ...plan.exports, ...variables } }, own)
}

/** A command with the plan's folder and variables. */
export function commandText({ exports = {}, programs = [], folder }: Commands, own: string): string {
  const command = folder === undefined ? own : `cd ${shellPath(folder)} && ${own}`
  const path = programs.map((one) => `$PWD/${one.replaceAll(/["$`\\]/g, "\\$&")}:`).join("")
  const assignments = Object.entries({ ...exports, ...(path && { PATH: `"${path}$PATH"` }) }).map(
    ([variable, code]) => `${variable}=${code}`,
  )
  return assignments.length === 0 ? command : `export ${assignments.join(" ")}; ${command}`
}

/** The command that runs these words as they are. */
export const wordsText = (words: readonly string[]): string =>
  words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : shellQuoted(word))).join(" ")
