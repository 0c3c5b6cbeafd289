import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import type { ProtectionView } from "../contract/views.ts"
import type { ApiParts } from "../parts.ts"
import { protectionViews } from "../views/protection-view.ts"
import { presentState } from "./reads.ts"
import { routeOf } from "./route.ts"

/** After this time, the response has the earlier results, and the check continues. */
const patience = 25_000

/** Read-only, but requires the token because it puts load on the servers and the databases. */
export function protectionCheckRoute(api: Api, parts: ApiParts): void {
  api.route({
    ...routeOf(commands["check-protection"]),
    handler: async ({ params: { app } }): Promise<ProtectionView[]> => {
      const { engine, clock } = parts
      presentState(parts, app)
      await engine.checkProtection(app, patience)
      return protectionViews(presentState(parts, app), engine.protection(app), clock.now())
    },
  })
}
