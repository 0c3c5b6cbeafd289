import type { FastifyRequest } from "fastify"
import type { Static } from "typebox"
import { maxima } from "../../core/model/maxima.ts"
import { unreachable } from "../../core/model/unreachable.ts"
import { isGone } from "../../core/operations/remove.ts"
import { treatments } from "../../core/rollout/treatment.ts"
import type { Source } from "../../core/state/application.ts"
import type { commands } from "../contract/commands.ts"
import type { Added } from "../contract/fields.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { takenAddresses } from "../taken-addresses.ts"
import { checkName, submit } from "./submit.ts"

/** Adds an application under the given name, or else the one in its immunity.yaml. */
export async function addApp(
  parts: ApiParts,
  request: FastifyRequest,
  body: Static<(typeof commands)["add-app"]["body"]>,
): Promise<Added> {
  if (body.tags !== undefined && body.branch !== undefined)
    throw new ApiError("bad-request", "specify a branch or tags, not both")
  const branch = body.tags
    ? `refs/tags/${body.tags}`
    : (body.branch ?? (await parts.engine.defaultBranch(body.url)))
  const source = { url: body.url, branch, ...(body.folder ? { folder: body.folder } : {}) }
  const app = body.app ?? (await declaredName(parts, source))
  checkName(app)
  const known = parts.engine.state(app)
  const { length } = parts.engine.apps()
  if (!known && length >= maxima.applications)
    throw new ApiError(
      "wrong-phase",
      `this control plane has ${length} applications, and the limit is ${maxima.applications}: add the application to another control plane`,
    )
  const seen = known && !isGone(known) ? {} : await mayBeAdded(parts, app, source)
  return { ...(await submit(parts, request, app, { type: "add-app", source })), app, ...seen }
}

/**
 * Throws where immunity.yaml names another application, since each commit would be refused; problems that a
 * later commit can solve become a warning.
 */
async function mayBeAdded(
  { engine }: ApiParts,
  app: string,
  source: Source,
): Promise<Pick<Added, "warning" | "regions">> {
  const check = await engine.checkRepository(app, source)
  switch (check.kind) {
    case "well": {
      const taken = takenAddresses(engine, app, check.policy)
      return { regions: treatments(check.policy), ...(taken === undefined ? {} : { warning: taken }) }
    }
    case "not-yet":
      return { warning: check.because }
    case "other-name":
      throw new ApiError(
        "other-name",
        `the name ${app} does not match app: ${check.name} in immunity.yaml, so every commit would be rejected. Use --name ${check.name}, or set app: ${app} in the file`,
      )
    default:
      return unreachable(check)
  }
}

/** Falls back to the name of the folder or repository if the file cannot be read yet. */
async function declaredName({ engine }: ApiParts, source: Source): Promise<string> {
  const guess = nameFrom(source.folder ?? source.url)
  const check = await engine.checkRepository(guess, source)
  return check.kind === "other-name" ? check.name : guess
}

/** `https://git.example.com/team/papi.git` → `papi`. */
function nameFrom(url: string): string {
  const last = url.replace(/\/+$/, "").split(/[/:]/).at(-1) ?? ""
  return last
    .replace(/\.git$/, "")
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]/g, "-")
}
