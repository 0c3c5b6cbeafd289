import { engines } from "../../../data/engines/index.ts"
import type { Connection } from "../../../preflight/throwaway/routes.ts"
import { buildHost } from "../../../preflight/throwaway/stand-ins.ts"
import type { Plan, ServiceUse } from "../plan.ts"
import { postgresqlVariables, serviceUse } from "../variables/connections.ts"
import { declaredUses } from "../variables/declarations.ts"
import type { RunReport } from "./run-report.ts"
import type { Context, Correction } from "./trial-state.ts"

export const mainService = ({ services: uses = [] }: Plan): ServiceUse | undefined =>
  uses.find(({ name }) => name !== "redis")

export const sqlService = ({ services: uses = [] }: Plan): ServiceUse | undefined =>
  uses.find(({ name }) => engines[name].sql)

export const withService = (plan: Plan, use: ServiceUse): Plan => ({
  ...plan,
  services: plan.services?.some(({ name }) => name === use.name)
    ? plan.services.map((other) => (other.name === use.name ? use : other))
    : [...(plan.services ?? []), use],
})

export const withoutService = (plan: Plan, use: ServiceUse | undefined): Plan => ({
  ...plan,
  services: plan.services?.filter(({ name }) => name !== use?.name),
  buildConfig: plan.buildConfig?.filter((key) => !use?.variables.some(({ name }) => name === key)),
})

export const isUsed = ({ name }: ServiceUse, connections: readonly Connection[]): boolean =>
  connections.some(({ service }) => service === name)

/** Adds a service that the application called. It replaces a main database that was never called. */
export function withCalledService(
  plan: Plan,
  { connections }: RunReport,
  { catalog, project }: Context,
): Correction | undefined {
  const called = connections.find(({ service }) => !plan.services?.some(({ name }) => name === service))
  if (!called) return undefined
  const main = mainService(plan)
  const isMain = called.service !== "redis" && !(main && isUsed(main, connections))
  const use = serviceUse(called.service, project, catalog, isMain)
  return {
    plan: withService(isMain ? withoutService(plan, main) : plan, use),
    because: `it connects to ${engines[called.service].title}`,
  }
}

const wantsTls =
  /does not support SSL|SSL is not enabled on the server|server refused TLS|rejected SSL upgrade/i

/** Adapts a declared service that the application could not use, or else leaves that server to the user. */
export function withUsableService(
  plan: Plan,
  { outcome, connections, log, pagesLog = "" }: RunReport,
): Correction | undefined {
  for (const use of declaredUses(plan)) {
    const { title } = engines[use.name]
    const insistsOnTls = use.name === "postgresql" && wantsTls.test(log + pagesLog)
    if (insistsOnTls && !use.expectsTls)
      return {
        plan: withService(plan, { ...use, expectsTls: true }),
        because: `it expects TLS from ${title}, so the file turns that off`,
      }
    if (use.declaredAs) continue
    const isOfBuild = use.variables.some(({ name }) => plan.buildConfig?.includes(name))
    const externalBecause = [
      isOfBuild && outcome.kind === "build-failed" && log.includes(buildHost) && "the build connects to it",
      insistsOnTls && "the application insists on TLS",
      connections.some(({ service, isDeclared }) => service === use.name && !isDeclared) &&
        "no variable changes the port that the application uses",
      engines[use.name].signs.refusedLogin.test(log + pagesLog) &&
        "the application did not sign in with the generated password",
    ].find(Boolean)
    if (externalBecause)
      return {
        plan: withService(plan, { ...use, externalBecause }),
        because: `${title} cannot be a declared service, because ${externalBecause}`,
      }
  }
  return undefined
}

/** Removes the server of an application that offers a choice, and uses SQLite by default. */
export function withoutUnusedServer(
  plan: Plan,
  { connections, writes, hasSqlite }: RunReport,
): Correction | undefined {
  const main = mainService(plan)
  const usesFile = hasSqlite || writes.some(({ isDatabase }) => isDatabase)
  return main && !main.declaredAs && !isUsed(main, connections) && usesFile
    ? {
        plan: withoutService(plan, main),
        because: `it uses SQLite instead of ${engines[main.name].title}`,
      }
    : undefined
}

/** Removes the variables that did not decide where the application connected. */
export function withObservedServices(plan: Plan, { connections }: RunReport): Plan {
  // Only a dependency suggested these variables.
  const known = plan.services?.filter(
    (use) => use.variables !== postgresqlVariables || isUsed(use, connections),
  )
  const observed = known?.map((use): ServiceUse => {
    const own = connections.filter(({ service }) => service === use.name)
    if (use.declaredAs || own.every(({ isAtStandIn }) => isAtStandIn)) return use
    const isPartlyFixed = own.some(({ isAtStandIn }) => isAtStandIn)
    const variables = use.variables.filter(
      (one) =>
        isPartlyFixed || !(["url", "host", "port"].includes(one.part) || postgresqlVariables.includes(one)),
    )
    return { ...use, variables, isFixed: true }
  })
  return { ...plan, services: observed }
}
