import type { FastifyRequest } from "fastify"
import type { Static } from "typebox"
import { maxima } from "../../core/model/maxima.ts"
import { unreachable } from "../../core/model/unreachable.ts"
import { changedSource } from "../../core/operations/registration.ts"
import { isGone } from "../../core/operations/remove.ts"
import { treatments } from "../../core/rollout/treatment.ts"
import type { Application, Source } from "../../core/state/application.ts"
import { liveCommits } from "../../core/state/places.ts"
import type { commands } from "../contract/commands.ts"
import type { Added } from "../contract/fields.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { takenAddresses } from "../taken-addresses.ts"
import { inspectChecks, sourceChangeIn } from "./change-source.ts"
import { checkName, submit } from "./submit.ts"

/** Adds an application under the given name, or else the one in its immunity.yaml. */
export async function addApp(
  parts: ApiParts,
  request: FastifyRequest,
  body: Static<(typeof commands)["add-app"]["body"]>,
): Promise<Added> {
  const change = sourceChangeIn(body)
  const branch = change.branch ?? (await parts.engine.defaultBranch(body.url))
  const source = changedSource({ url: body.url, branch }, change)
  const name = body.app ?? (await declaredName(parts, source))
  checkName(name)
  const app = parts.engine.names.identify(name)
  const present = parts.engine.names.present(app)
  if (name !== present)
    throw new ApiError(
      "wrong-phase",
      `${name} is a former name of ${present}, and still refers to its history and data; choose another name, or use --name ${present} if you mean that application`,
    )
  await inspectChecks(parts, app, source, undefined)
  const known = parts.engine.state(app)
  const { length } = parts.engine.apps()
  if (!known && length >= maxima.applications)
    throw new ApiError(
      "wrong-phase",
      `this control plane has ${length} applications, and the limit is ${maxima.applications}: add the application to another control plane`,
    )
  if (known && (await hasMoved(parts, known, source))) {
    const { url, folder = "" } = source
    const command = {
      type: "change-source",
      ...change,
      url,
      branch,
      folder,
      reason: "added again after its source had moved",
    } as const
    return { ...(await submit(parts, request, app, command)), app: name, sourceChanged: true }
  }
  const seen = known && !isGone(known) ? {} : await mayBeAdded(parts, app, source)
  return { ...(await submit(parts, request, app, { type: "add-app", source })), app: name, ...seen }
}

/**
 * Whether the application's source is gone and this one continues its history. Anything else may be an attempt to add
 * a second application, which must not get the secrets of the first.
 */
async function hasMoved({ engine }: ApiParts, app: Application, source: Source): Promise<boolean> {
  const live = liveCommits(app)
  if (live.length === 0 || app.source.preview || (app.source.folder ?? "") !== (source.folder ?? ""))
    return false
  const former = await engine.checkRepository(app.app, app.source)
  if (former.kind !== "not-yet" || former.cause !== "unreadable") return false
  // A host that is merely down does not make another branch the application's source.
  const isRenamed = source.url === app.source.url && former.successor === source.branch
  if (!isRenamed && source.branch !== app.source.branch) return false
  const check = await engine.checkRepository(app.app, source, live)
  return check.kind === "well" && check.missing.length === 0
}

/**
 * Throws where immunity.yaml names another application, since each commit would be refused; problems that a
 * later commit can solve become a warning.
 */
async function mayBeAdded(
  { engine, domain }: ApiParts,
  app: string,
  source: Source,
): Promise<Pick<Added, "warning" | "regions">> {
  const check = await engine.checkRepository(app, source)
  switch (check.kind) {
    case "well": {
      const taken = takenAddresses(engine, app, check.policy, domain?.name())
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
