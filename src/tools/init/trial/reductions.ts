import { engines } from "../../../data/engines/index.ts"
import { isImage, type Plan, type ServiceUse } from "../plan.ts"
import { type Catalog, variableNamed } from "../variables/catalog.ts"
import { withoutService } from "./connections.ts"
import { problemOf } from "./problems.ts"
import { isBroken, type RunReport, type Site } from "./run-report.ts"
import type { Works } from "./trial-state.ts"

/** A way to ask the user for less. It is kept if the application still works. */
export type Reduction = { readonly without: string; readonly apply: (plan: Plan) => Plan }

const maxGroups = 8

export function reductionsOf(plan: Plan, catalog: Catalog): readonly Reduction[] {
  // A variable of the build would need another build.
  const guessed = (plan.guessedVariables ?? []).filter((name) => !plan.buildConfig?.includes(name))
  const groups = [...Map.groupBy(guessed, (name) => name.split("_")[0]).values()]
  const size = Math.ceil(groups.length / maxGroups)
  const batches = Map.groupBy(groups, (_, index) => Math.floor(index / size))
  return [
    ...(plan.services ?? []).flatMap((use) => withoutOptionalCache(use, catalog)),
    ...[...batches.values()].map((batch) => withoutVariables(batch.flat())),
  ]
}

const withoutVariables = (names: readonly string[]): Reduction => ({
  without: names.join(", "),
  apply(plan) {
    const variables = plan.variables?.filter((name) => !names.includes(name))
    return variables?.length === plan.variables?.length ? plan : { ...plan, variables }
  },
})

/** A default address may be called later, so only a variable without one is a switch. */
function withoutOptionalCache(use: ServiceUse, catalog: Catalog): readonly Reduction[] {
  const addresses = use.variables
    .filter(({ part }) => part === "url" || part === "host")
    .map(({ name }) => variableNamed(catalog, name))
  const isSwitch = addresses.every(
    (one) => one.use === "optional" && one.reads.every((read) => !read.fallback),
  )
  return use.name === "redis" && addresses.length > 0 && isSwitch
    ? [{ without: engines.redis.title, apply: (plan) => withoutService(plan, use) }]
    : []
}

/** Whether a run with fewer variables or services did as well as the one that had them all. */
export function worksAlike(plan: Plan, { outcome, connections }: RunReport, before: Works): boolean {
  if (outcome.kind !== "running" || problemOf(outcome, isImage(plan)) !== undefined) return false
  const served = (site: Site | undefined): number =>
    site?.otherPages.filter((page) => !isBroken(page)).length ?? 0
  return (
    connections.every(({ service }) => plan.services?.some(({ name }) => name === service)) &&
    outcome.site?.health?.path === before.site?.health?.path &&
    served(outcome.site) >= served(before.site) &&
    outcome.site?.development?.kind === before.site?.development?.kind
  )
}
