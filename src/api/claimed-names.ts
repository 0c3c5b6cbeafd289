import type { FastifyRequest } from "fastify"
import type { Command } from "../core/state/input.ts"
import { hasRole } from "./access.ts"
import { ApiError, type ApiParts } from "./parts.ts"

/** Throws if a command would give an application something that belongs to another, by using its name. */
export async function checkClaimedNames(
  parts: ApiParts,
  request: FastifyRequest,
  app: string,
  command: Command,
): Promise<void> {
  if (command.type === "add-app") await checkHistory(parts, app, command.source.preview?.of)
  if (command.type !== "protect") return
  await checkHistory(parts, app, undefined)
  checkRollbackHook(parts, request, app, command.protection.rollbackHook)
}

/** A name keeps its journal, logs and roles after a removal, and a preview is open to its application's users. */
async function checkHistory(
  { journal }: ApiParts,
  app: string,
  previewOf: string | undefined,
): Promise<void> {
  const last = (await journal.read(app, 0)).findLast(
    ({ event }) => event.type === "app-added" || event.type === "app-protected",
  )?.event
  const before = last?.type === "app-added" ? last.source.preview?.of : undefined
  if (!last || before === previewOf) return
  throw new ApiError(
    "wrong-phase",
    previewOf === undefined
      ? `the name ${app} belongs to a preview of ${before}, whose history is kept after its removal; choose another name`
      : `the preview name ${app} belongs to another application, whose history is kept after its removal; rename the branch`,
  )
}

/** Applications can share a hook if the same user administers them. */
function checkRollbackHook(
  parts: ApiParts,
  { person }: FastifyRequest,
  app: string,
  hook: string | undefined,
): void {
  const { engine } = parts
  const uses = (name: string): boolean => engine.state(name)?.external?.rollbackHook === hook
  if (!person || hook === undefined || uses(app)) return
  if (engine.apps().some((other) => !hasRole(parts, person, "administer", other) && uses(other)))
    throw new ApiError(
      "not-allowed",
      `${hook} is the rollback hook of an application that ${person.name} does not administer; use another webhook, or ask an administrator of both applications`,
    )
}
