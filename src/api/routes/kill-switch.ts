import { actorOf } from "../access.ts"
import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import { reads } from "../contract/reads.ts"
import type { KillSwitchView } from "../contract/views.ts"
import type { ApiParts } from "../parts.ts"
import { routeOf } from "./route.ts"

/** The switch that stops every change of every application, on all control planes. */
export function killSwitchRoutes(api: Api, { killSwitch }: ApiParts): void {
  const current = (): KillSwitchView => {
    const because = killSwitch.because()
    return { set: because.length > 0, because: [...because] }
  }
  api.route({ ...routeOf(reads["kill-switch"]), handler: async () => current() })
  api.route({
    ...routeOf(commands["set-kill-switch"]),
    handler: async (request) => {
      await killSwitch.set(actorOf(request), request.body.reason)
      return current()
    },
  })
  api.route({
    ...routeOf(commands["lift-kill-switch"]),
    handler: async (request) => {
      await killSwitch.lift(actorOf(request), request.body.reason)
      return current()
    },
  })
}
