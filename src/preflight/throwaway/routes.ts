import { readFileSync } from "node:fs"
import { join } from "node:path"
import { type EngineName, engineNames, engines } from "../../data/engines/index.ts"
import type { PlacedService } from "./declared-services.ts"
import { connectionsFile, declaredSocket, type Route, sharedInside } from "./gateway.ts"
import { serviceHost } from "./stand-ins.ts"

export type Connection = {
  readonly service: EngineName
  /** The application used the address that it was given, instead of one of its own. */
  readonly isAtStandIn: boolean
  readonly isDeclared?: true
}

/** Every engine has a route at its usual addresses, also if it does not run, so that attempts are recorded. */
export const routesTo = (declared: readonly PlacedService[], isImage: boolean): readonly Route[] => [
  ...declared.flatMap(({ folder, port, host, definition }) => {
    const target = { service: folder, socket: `${sharedInside}/${folder}/${declaredSocket}` }
    return [{ ...target, at: port }, ...(isImage ? [{ ...target, at: definition.port, host }] : [])]
  }),
  ...engineRoutes(isImage),
]

export const engineRoutes = (isImage: boolean): readonly Route[] =>
  engineNames.flatMap((service) => {
    const { port, usualSockets = [], socket, tlsRequest } = engines[service]
    const target = { service, socket: `${sharedInside}/${service}/${socket}`, tlsRequest }
    return [port, ...(isImage ? [] : usualSockets)].map((at) => ({ ...target, at }))
  })

const attemptsIn = (shared: string): readonly string[] => [
  ...new Set(readFileSync(join(shared, connectionsFile), "utf8").split("\n")),
]

export const connectionsIn = (shared: string): readonly Connection[] =>
  attemptsIn(shared).flatMap((line) =>
    engineNames
      .filter((service) => line.startsWith(`${service} `))
      .map((service) => ({ service, isAtStandIn: line === `${service} ${serviceHost}` })),
  )

export const wasCalled = (shared: string, { folder }: PlacedService): boolean =>
  attemptsIn(shared).some((line) => line.startsWith(`${folder} `))
