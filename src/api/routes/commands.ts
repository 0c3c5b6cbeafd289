import type { Api } from "../api.ts"
import { commands } from "../contract/commands.ts"
import type { Definition, PathParameters } from "../contract/definition.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { addApp } from "./add-app.ts"
import { addPreview } from "./add-preview.ts"
import { changeSource } from "./change-source.ts"
import { flaggerRoute } from "./flagger.ts"
import { gitHostWebhook } from "./git-host-webhook.ts"
import { presentState } from "./reads.ts"
import { routeOf } from "./route.ts"
import { type CommandRequest, executeCommand } from "./submit.ts"

/** The route of each command; the engine executes it once per Idempotency-Key. */
export function commandRoutes(api: Api, parts: ApiParts): void {
  for (const definition of Object.values<Definition>(commands))
    if (definition.toCommand)
      api.route<{ Params: PathParameters; Body: CommandRequest["body"] }>({
        ...routeOf(definition),
        handler: async (request) =>
          executeCommand(parts, request, { definition, place: request.params, body: request.body }),
      })
  api.route({
    ...routeOf(commands["add-app"]),
    handler: async (request) => addApp(parts, request, request.body),
  })
  api.route({
    ...routeOf(commands["change-source"]),
    handler: async (request) => changeSource(parts, request, request.params.app, request.body),
  })
  api.route({
    ...routeOf(commands.preview),
    handler: async (request) => addPreview(parts, request, request.params.app, request.body),
  })
  api.route({
    ...routeOf(commands["pin-policy"]),
    handler: async ({ params, body }) => {
      presentState(parts, params.app)
      const wrong = parts.checkPins(body.yaml)
      if (wrong !== undefined) throw new ApiError("invalid-policy", wrong)
      await parts.policies.set(params.app, body.yaml)
      return { ok: true }
    },
  })
  flaggerRoute(api, parts)
  api.register(async (hooks) => gitHostWebhook(hooks, parts))
}
