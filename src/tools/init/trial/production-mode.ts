import { withoutDjangoDebug, withWhiteNoise } from "../django-settings.ts"
import { type Guess, missingStart } from "../guess.ts"
import { offValues } from "../variables/settings.ts"
import { builtOutputs } from "./built-outputs.ts"
import { builtAtStart } from "./place-writes.ts"
import type { RunReport, Site } from "./run-report.ts"
import {
  type Context,
  nextVariant,
  retry,
  type Step,
  type Stopped,
  type TrialState,
  withAlternatives,
} from "./trial-state.ts"

/** Corrects or refuses an application that serves, but not as it must in production. Undefined if it does. */
export function unfitForProduction(
  trial: TrialState,
  site: Site | undefined,
  { writes, log }: RunReport,
  context: Context,
): Step | undefined {
  const { found } = trial
  const stopped = (problem: string): Stopped => ({
    kind: "stopped",
    found,
    problem,
    log: "",
    isPlausible: true,
  })
  const replaced = (because: string, result: Stopped): Step => {
    const next = withAlternatives(trial, context.isStartGiven ? [] : builtOutputs(found, context))
    return nextVariant({ ...next, fallback: undefined }, result, because)
  }
  // A user's own command stays in the file.
  const removed = context.isStartGiven || typeof found.start !== "string" ? {} : { start: missingStart }
  if (site?.development?.kind === "server") {
    const because = `it is a development server: ${site.development.evidence}`
    return replaced(because, {
      ...stopped(
        `${because}. Set start to a server for production, or set static to the folder that the build writes`,
      ),
      found: { ...found, ...removed },
      isPlausible: false,
    })
  }
  const built = builtAtStart(found, writes)
  if (built !== undefined) {
    const because = `its start command builds, and wrote ${built}`
    return replaced(
      because,
      stopped(`${because}. Move that step to build.command, since a release is read-only`),
    )
  }
  if (site?.development) {
    const because = `it runs in debug mode: ${site.development.evidence}`
    const changed = withoutDebug(found, context) ?? withoutDjangoDebug(found, context.project)
    return changed
      ? retry({ ...trial, found: changed }, because)
      : stopped(
          `${because}. No variable turns that off; change the project's settings, such as DEBUG = False in Django`,
        )
  }
  const absentPage =
    site?.pages[0]?.status === 404 ? /ENOENT.*?(?:\/app\/)([^']*index\.html)'/.exec(log)?.[1] : undefined
  if (absentPage !== undefined)
    return {
      ...stopped(
        `it serves ${absentPage}, which the build does not create. Add the front end's build to build.command`,
      ),
      log,
    }
  const assets = site?.pages.slice(1) ?? []
  if (assets.length === 0 || assets.some(({ status }) => status < 400)) return undefined
  const serving = withWhiteNoise(found, context.project)
  if (serving)
    return retry(
      { ...trial, found: serving },
      "nothing serves its static files, so the build adds WhiteNoise",
    )
  return assets.length === 1
    ? undefined
    : {
        ...stopped(
          `none of its first page's scripts and styles is served, such as ${assets[0]?.path}. Make the build create them and the application serve them`,
        ),
        log,
      }
}

function withoutDebug(found: Guess, { catalog }: Context): Guess | undefined {
  const changes = catalog.flatMap((variable) => {
    const { name, use } = variable
    const values = offValues(variable)
    const value = values[values.indexOf(found.env[name] ?? "unset") + 1]
    return /(^|_)DEBUG$/.test(name) && use !== "none" && value !== undefined ? [[name, value]] : []
  })
  return changes.length === 0
    ? undefined
    : { ...found, env: { ...found.env, ...Object.fromEntries(changes) } }
}
