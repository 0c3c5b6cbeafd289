import { type Static, Type } from "typebox"
import type { HookPolicy, HookStage, Policy, RegionPolicy } from "../core/model/policy.ts"
import { durationOf } from "./units.ts"
import { command, duration, maybe, named, strict, webhook } from "./values.ts"

const stages = [
  "before-build",
  "before-traffic",
  "after-success",
  "after-rollback",
] as const satisfies readonly HookStage[]

export const HooksSchema = named(
  "^[A-Za-z0-9][A-Za-z0-9._-]{0,39}$",
  "letters, digits, . - and _",
  Type.Object(
    {
      at: Type.Unsafe<HookStage>(Type.Union(stages.map((stage) => Type.Literal(stage)))),
      webhook: maybe(webhook),
      run: maybe(command),
      timeout: maybe(duration),
      regions: maybe(Type.Array(Type.String(), { minItems: 1 })),
    },
    strict,
  ),
)

type HooksFile = Static<typeof HooksSchema>

/** Maximum duration of one call. A hook that needs longer must decline and is then retried. */
const maxCallMs = 3_600_000

/** Returns the hook's validation error, if any. */
export function hookProblem({
  at,
  webhook: url,
  run,
  timeout,
  regions,
}: HooksFile[string]): string | undefined {
  if ((url === undefined) === (run === undefined))
    return "a hook needs exactly one of webhook (a URL to call) and run (a command)"
  if (at === "before-build" && run !== undefined)
    return "a hook cannot use run before the build, because there is no artifact yet; move the command into build.command, or use webhook"
  if (at === "before-build" && regions) return "regions does not apply to a build hook; remove it"
  if (timeout !== undefined && (durationOf(timeout) <= 0 || durationOf(timeout) > maxCallMs))
    return `timeout must be between 1s and 1h, not "${timeout}"`
  return undefined
}

/** Hooks apply to the production regions unless they list others. */
export function hooksPolicy(
  hooks: HooksFile | undefined,
  regions: readonly RegionPolicy[],
): Pick<Policy, "hooks"> {
  if (!hooks || Object.keys(hooks).length === 0) return {}
  const withUsers = regions.flatMap(({ name, production }) => (production ? [name] : []))
  return {
    hooks: Object.entries(hooks).map(
      ([name, { at, webhook: url, run = "", timeout, regions: named }]): HookPolicy => {
        const rule = { name, stage: at, timeout: durationOf(timeout ?? (url === undefined ? "5m" : "20s")) }
        const where = at === "before-build" ? {} : { regions: named ?? withUsers }
        return { ...rule, ...where, ...(url === undefined ? { command: run } : { webhook: url }) }
      },
    ),
  }
}
