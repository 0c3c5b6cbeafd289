import { services } from "../../../services/engines.ts"
import type { Guess, ServiceUse } from "../guess.ts"
import { isImage } from "../guess.ts"
import type { Catalog } from "../variables/catalog.ts"
import { variableNamed } from "../variables/catalog.ts"
import { isExample } from "../variables/settings.ts"
import { isUsed, withoutService, withService } from "./connections.ts"
import { problemOf } from "./problems.ts"
import { isBroken, type RunReport, type Site } from "./run-report.ts"
import type { Works } from "./trial-state.ts"

/** A way to ask the user for less. It is kept if the application still works. */
export type Reduction = { readonly without: string; readonly apply: (found: Guess) => Guess }

const maxGroups = 8

export function reductionsOf(found: Guess, catalog: Catalog): readonly Reduction[] {
  // A variable of the build would need another build.
  const isRemovable = (name: string): boolean => !found.buildConfig?.includes(name)
  const guessed = (found.guessedVariables ?? []).filter(isRemovable)
  const groups = [...Map.groupBy(guessed, (name) => name.split("_")[0]).values()]
  const size = Math.ceil(groups.length / maxGroups)
  const batches = Map.groupBy(groups, (_, index) => Math.floor(index / size))
  return [
    ...(found.services ?? [])
      .filter(({ variables }) => variables.every(({ name }) => isRemovable(name)))
      .flatMap((use) => [...withoutOptionalCache(use, catalog), ...withOneUrl(use, catalog)]),
    ...[...batches.values()].flatMap((batch) => {
      // An example's setting may select a feature that needs no credentials.
      const credentials = batch.flat().filter((name) => !isExample(variableNamed(catalog, name)))
      const isMixed = credentials.length > 0 && credentials.length < batch.flat().length
      return [batch.flat(), ...(isMixed ? [credentials] : [])].map(withoutVariables)
    }),
  ]
}

const withoutVariables = (names: readonly string[]): Reduction => ({
  without: names.join(", "),
  apply(found) {
    const variables = found.variables?.filter((name) => !names.includes(name))
    return variables?.length === found.variables?.length ? found : { ...found, variables }
  },
})

/** A default address may be called later, so only a variable without one is a switch. */
function withoutOptionalCache(use: ServiceUse, catalog: Catalog): readonly Reduction[] {
  const addresses = use.variables
    .filter(({ part }) => part === "url" || part === "host")
    .map(({ name }) => variableNamed(catalog, name))
  const isSwitch = addresses.every(
    ({ use, reads }) => use === "optional" && reads.every(({ fallback }) => !fallback),
  )
  return use.name === "redis" && addresses.length > 0 && isSwitch
    ? [{ without: services.redis.title, apply: (found) => withoutService(found, use) }]
    : []
}

/** Many applications accept either a URL or its parts. */
function withOneUrl(use: ServiceUse, catalog: Catalog): readonly Reduction[] {
  const urls = use.variables.filter(({ part }) => part === "url")
  const url = urls.find(({ name }) => variableNamed(catalog, name).use === "required") ?? urls[0]
  if (!url || use.variables.length === 1 || (use.name === "redis" && urls.length > 1)) return []
  const keeping = (variables: ServiceUse["variables"]): Reduction => ({
    without: use.variables
      .filter((one) => !variables.includes(one))
      .map(({ name }) => name)
      .join(", "),
    apply: (found) => {
      const current = found.services?.find(({ name }) => name === use.name)
      return current?.variables.length === use.variables.length
        ? withService(found, { ...current, variables })
        : found
    },
  })
  const parts = use.variables.filter(({ part }) => part !== "url")
  return [keeping([url]), ...(parts.some(({ part }) => part === "host") ? [keeping(parts)] : [])]
}

/** Whether a run with fewer variables or services did as well as the one that had them all. */
export function worksAlike(found: Guess, { outcome, connections }: RunReport, before: Works): boolean {
  if (outcome.kind !== "running" || problemOf(outcome, isImage(found)) !== undefined) return false
  const served = (site: Site | undefined): number =>
    site?.otherPages.filter((page) => !isBroken(page)).length ?? 0
  const callsOf = (all: RunReport["connections"]): string =>
    all
      .map(({ service, isAtStandIn, isDeclared }) => `${service} ${isAtStandIn} ${isDeclared}`)
      .toSorted()
      .join()
  const kept = before.connections.filter(({ service }) =>
    found.services?.some(({ name }) => name === service),
  )
  // Without a connection, nothing shows which variables lead to a service.
  const isObserved = found.services?.every(
    (use) =>
      isUsed(use, connections) || before.found.services?.some((other) => other.variables === use.variables),
  )
  return (
    isObserved !== false &&
    callsOf(connections) === callsOf(kept) &&
    outcome.site?.health?.path === before.site?.health?.path &&
    served(outcome.site) >= served(before.site) &&
    !outcome.site?.development
  )
}
