import { createHash, randomUUID } from "node:crypto"
import type { FastifyRequest } from "fastify"
import { settingsProblem } from "../../core/external/settings.ts"
import type { Command } from "../../core/state/input.ts"
import { configPurpose } from "../../ports/sealer.ts"
import { actorOf, permit } from "../access.ts"
import { checkClaimedNames } from "../claimed-names.ts"
import type { Definition, PathParameters } from "../contract/definition.ts"
import type { Done } from "../contract/fields.ts"
import { ApiError, type ApiParts } from "../parts.ts"

/** A command with its arguments; `body` is already validated. */
export type CommandRequest = {
  readonly definition: Definition
  readonly place: PathParameters
  readonly body: Record<string, unknown>
}

/** `by`: the name given on a form. */
export function executeCommand(
  parts: ApiParts,
  request: FastifyRequest,
  { definition, place, body }: CommandRequest,
  by?: string,
): Promise<Done> {
  const seal = (app: string, key: string, value: string) => parts.sealer.seal(value, configPurpose(app, key))
  const command = definition.toCommand?.(place, body, seal)
  if (!command) throw new ApiError("not-found", `${definition.path} is not an application command`)
  const identified =
    command.type === "share" ? { ...command, other: parts.engine.names.identify(command.other) } : command
  return submit(parts, request, place.app, identified, by)
}

export async function submit(
  parts: ApiParts,
  request: FastifyRequest,
  app: string,
  command: Command,
  by?: string,
): Promise<Done> {
  checkName(app)
  // Checked here too, because the engine would list a new application even if it refused the command.
  const problem = command.type === "protect" && settingsProblem(command.protection.settings)
  if (problem) throw new ApiError("bad-request", problem)
  if (command.type === "deploy" && command.skipChecks) permit(request, parts, "administer", app)
  // Names belong to the whole server.
  if (command.type === "rename-app") permit(request, parts, "administer", undefined)
  await checkClaimedNames(parts, request, app, command)
  const match = request.headers["if-match"]
  if (match !== undefined && match !== `"${parts.engine.version(app)}"`) {
    throw new ApiError("changed", "the application has changed since you loaded it; reload and retry")
  }
  const key = request.headers["idempotency-key"]
  const id = typeof key === "string" ? `${app}/${shortened(key)}` : randomUUID()
  const result = await parts.engine.submit(app, proven(command, parts, request), actorOf(request, by), id)
  switch (result.kind) {
    case "done":
      return { ok: true, version: result.version }
    case "refused":
      throw new ApiError(result.refusal.code, result.refusal.message)
    case "not-leader":
      throw new ApiError(
        "not-leader",
        "another control plane manages this application; retry in a few seconds",
      )
  }
}

/** An approval with what the server knows of its sender. */
function proven(command: Command, { users }: ApiParts, { person }: FastifyRequest): Command {
  if (command.type !== "approve" || !users?.known()) return command
  return {
    ...command,
    proof: { signedIn: person !== undefined && !person.program, addresses: person?.addresses ?? [] },
  }
}

const shortened = (key: string): string =>
  key.length <= 200 ? key : createHash("sha256").update(key).digest("hex")

export function checkName(app: string): void {
  if (!/^[a-z][a-z0-9-]{0,39}$/.test(app))
    throw new ApiError(
      "bad-name",
      `${app.slice(0, 60)} is not a valid name: use lowercase letters, digits and hyphens, starting with a letter`,
    )
}
