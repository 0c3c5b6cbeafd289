import { isImage, missingStart, type Plan } from "../plan.ts"
import { offValues } from "../variables/settings.ts"
import type { RunReport, Site } from "./run-report.ts"
import { type Context, retry, type Step, stopped } from "./trial-state.ts"

/** Corrects or refuses an application that serves, but not as it must in production. Undefined if it does. */
export function unfitForProduction(
  plan: Plan,
  site: Site | undefined,
  { log }: RunReport,
  context: Context,
): Step | undefined {
  const { kind, evidence } = site?.development ?? {}
  if (kind === "server" || (kind === "basic" && !isImage(plan))) {
    const isGuess = typeof plan.start === "string" && plan.sources?.start !== "--start"
    return stopped(
      isGuess ? { ...plan, start: missingStart, listen: undefined } : plan,
      `it is a development server: ${evidence}. Set start to a server for production${isImage(plan) ? "" : ", or set static to the folder that the build writes"}`,
    )
  }
  if (kind === "debug") {
    const [because, changed] = [`it runs in debug mode: ${evidence}`, withoutDebug(plan, context)]
    return changed
      ? retry({ plan: changed, because })
      : stopped(
          plan,
          `${because}. No variable was found that turns that off; change the project's settings, such as DEBUG = False in Django`,
        )
  }
  const absentPage =
    site?.firstPage.status === 404 ? /ENOENT.*?(?:\/app\/)([^']*index\.html)'/.exec(log)?.[1] : undefined
  if (absentPage !== undefined)
    return stopped(
      plan,
      `it serves ${absentPage}, which the build does not create. Add the front end's build to ${isImage(plan) ? "the Dockerfile" : "build.command"}`,
      log,
    )
  return undefined
}

function withoutDebug(plan: Plan, { catalog }: Context): Plan | undefined {
  const changes = catalog.flatMap((variable) => {
    const { name, use } = variable
    const values = offValues(variable)
    const value = values[values.indexOf(plan.env[name] ?? "unset") + 1]
    return /(^|_)DEBUG$/.test(name) && use !== "none" && value !== undefined ? [[name, value]] : []
  })
  return changes.length === 0 ? undefined : { ...plan, env: { ...plan.env, ...Object.fromEntries(changes) } }
}
