import { posix } from "node:path"
import type { Connection } from "../../../preflight/throwaway/routes.ts"
import type { ServiceRequest } from "../../../preflight/throwaway/service-script.ts"
import { buildHost } from "../../../preflight/throwaway/stand-ins.ts"
import { type ServiceName, services } from "../../../services/engines.ts"
import type { Guess, ServiceUse } from "../guess.ts"
import type { Project } from "../project.ts"
import { postgresqlVariables, serviceUse } from "../variables/connections.ts"
import { declaredUses, externalUses } from "../variables/declarations.ts"
import type { RunReport } from "./run-report.ts"
import type { Context, Correction } from "./trial-state.ts"

export const serviceRequests = (found: Guess, project: Project): readonly ServiceRequest[] =>
  externalUses(found).map(({ name, databases, users, schemaFile }) => ({
    name,
    databases,
    users,
    sql:
      schemaFile &&
      project.files
        .filter((file) => posix.matchesGlob(file, schemaFile))
        .toSorted()
        .map(project.read)
        .join(";\n"),
  }))

export const mainService = ({ services: uses = [] }: Guess): ServiceUse | undefined =>
  uses.find(({ name }) => name !== "redis")

export const sqlService = ({ services: uses = [] }: Guess): ServiceUse | undefined =>
  uses.find(({ name }) => services[name].sql)

export const withService = (found: Guess, use: ServiceUse): Guess => ({
  ...found,
  services: found.services?.some(({ name }) => name === use.name)
    ? found.services.map((other) => (other.name === use.name ? use : other))
    : [...(found.services ?? []), use],
})

export const withoutService = (found: Guess, use: ServiceUse | undefined): Guess => ({
  ...found,
  services: found.services?.filter(({ name }) => name !== use?.name),
  buildConfig: found.buildConfig?.filter((key) => !use?.variables.some(({ name }) => name === key)),
})

export const isUsed = ({ name }: ServiceUse, connections: readonly Connection[]): boolean =>
  connections.some(({ service }) => service === name)

/** Adds a service that the application called. It replaces a main database that was never called. */
export function withCalledService(
  found: Guess,
  { connections }: RunReport,
  { catalog, project }: Context,
): Correction | undefined {
  const called = connections.find(({ service }) => !found.services?.some(({ name }) => name === service))
  if (!called) return undefined
  const main = mainService(found)
  const isMain = called.service !== "redis" && !(main && isUsed(main, connections))
  const use = serviceUse(called.service, project, catalog, isMain)
  return {
    found: withService(isMain ? withoutService(found, main) : found, use),
    because: `it connects to ${services[called.service].title}`,
  }
}

const wantsTls =
  /does not support SSL|SSL is not enabled on the server|server refused TLS|rejected SSL upgrade/i

/** How each engine, or a usual client of it, reports a login that it refuses. */
const refusedLogin: Readonly<Record<ServiceName, RegExp>> = {
  postgresql: /password authentication failed|no password supplied|SASL: |SCRAM authentication requires/,
  mysql: /Access denied for user|ER_NOT_SUPPORTED_AUTH_MODE/,
  mongodb: /requires authentication|Mongo\w*Error: Authentication failed/,
  redis: /\b(NOAUTH|WRONGPASS)\b|redis\.exceptions\.AuthenticationError/,
}

/** Adapts a declared service that the application could not use, or else leaves that server to the user. */
export function withUsableService(
  found: Guess,
  { outcome, connections, log, pagesLog = "" }: RunReport,
): Correction | undefined {
  for (const use of declaredUses(found)) {
    const { title } = services[use.name]
    const insistsOnTls = use.name === "postgresql" && wantsTls.test(log + pagesLog)
    if (insistsOnTls && !use.expectsTls)
      return {
        found: withService(found, { ...use, expectsTls: true }),
        because: `it expects TLS from ${title}, so the file turns that off`,
      }
    const isOfBuild = use.variables.some(({ name }) => found.buildConfig?.includes(name))
    const externalBecause = [
      isOfBuild && outcome.kind === "build-failed" && log.includes(buildHost) && "the build connects to it",
      insistsOnTls && "the application insists on TLS",
      connections.some(({ service, isDeclared }) => service === use.name && !isDeclared) &&
        "no variable changes the port that the application uses",
      refusedLogin[use.name].test(log + pagesLog) &&
        "the application did not sign in with the generated password",
    ].find(Boolean)
    if (externalBecause)
      return {
        found: withService(found, { ...use, externalBecause }),
        because: `${title} cannot be a declared service, because ${externalBecause}`,
      }
  }
  return undefined
}

/** Removes the server of an application that offers a choice, and uses SQLite by default. */
export function withoutUnusedServer(
  found: Guess,
  { connections, writes }: RunReport,
): Correction | undefined {
  const main = mainService(found)
  return main && !isUsed(main, connections) && writes.some(({ isDatabase }) => isDatabase)
    ? {
        found: withoutService(found, main),
        because: `it uses SQLite instead of ${services[main.name].title}`,
      }
    : undefined
}

/** Removes the variables that did not decide where the application connected. */
export function withObservedServices(found: Guess, { connections }: RunReport): Guess {
  // Only a dependency suggested these variables.
  const known = found.services?.filter(
    (use) => use.variables !== postgresqlVariables || isUsed(use, connections),
  )
  const observed = known?.map((use): ServiceUse => {
    const own = connections.filter(({ service }) => service === use.name)
    if (own.every(({ isAtStandIn }) => isAtStandIn)) return use
    const isPartlyFixed = own.some(({ isAtStandIn }) => isAtStandIn)
    const variables = use.variables.filter(
      (one) =>
        isPartlyFixed || !(["url", "host", "port"].includes(one.part) || postgresqlVariables.includes(one)),
    )
    return { ...use, variables, fixedIn: "code" }
  })
  return { ...found, services: observed }
}
