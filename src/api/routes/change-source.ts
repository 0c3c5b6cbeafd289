import type { FastifyRequest } from "fastify"
import type { Static } from "typebox"
import { reportOn } from "../../core/model/commit-checks.ts"
import { shortCommit } from "../../core/model/ids.ts"
import { unreachable } from "../../core/model/unreachable.ts"
import { changedSource } from "../../core/operations/registration.ts"
import { type Application, configPathOf, type Source, sameSource } from "../../core/state/application.ts"
import type { SourceChange } from "../../core/state/input.ts"
import { nameOf } from "../../core/state/names.ts"
import { liveCommits } from "../../core/state/places.ts"
import { newestCommit } from "../../core/state/soundness.ts"
import { errorText } from "../../lib/error-text.ts"
import { noGitHost } from "../../ports/git-host.ts"
import { permit } from "../access.ts"
import type { commands } from "../contract/commands.ts"
import type { SourceChanged } from "../contract/fields.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { describeSource } from "../views/source.ts"
import { presentState } from "./reads.ts"
import { submit } from "./submit.ts"

type Body = Static<(typeof commands)["change-source"]["body"]>

const checksTimeoutMs = 5_000

export async function changeSource(
  parts: ApiParts,
  request: FastifyRequest,
  app: string,
  body: Body,
): Promise<SourceChanged> {
  const state = presentState(parts, app)
  const name = nameOf(state)
  if (state.source.preview)
    throw new ApiError("wrong-phase", `${name} is a preview, which follows the repository of its application`)
  const change = sourceChangeIn(body)
  if (Object.keys(change).length === 0)
    throw new ApiError(
      "bad-request",
      `${name} is deployed from ${describeSource(state.source)}; to change that, give a URL, a branch, tags, a folder or checks`,
    )
  const source = changedSource(state.source, change)
  const isMoved = source.url !== state.source.url
  // The server's keys and tokens may open the repositories of other teams, as when an application is added.
  if (isMoved) permit(request, parts, "administer", undefined)
  // The engine refuses an application that has no source.
  const notes = state.external
    ? []
    : [
        `${name} is deployed from ${describeSource(source)}.`,
        ...(sameSource(source, state.source) ? [] : await inspectSource(parts, state, source)),
        ...(change.checks ? await inspectChecks(parts, app, source, newestCommit(state)?.id) : []),
        ...(isMoved && parts.gitHostOf?.(app)
          ? [
              `If the Git host's API URL has changed too, store it with immunity webhook set NAME, and run: immunity webhook connect ${name} NAME --url ADDRESS`,
            ]
          : []),
      ]
  return {
    ...(await submit(parts, request, app, { type: "change-source", ...change, reason: body.reason })),
    notes,
  }
}

/** Has only the fields that the request names. */
export function sourceChangeIn({ url, branch, tags, folder, checks }: Omit<Body, "reason">): SourceChange {
  if (tags !== undefined && branch !== undefined)
    throw new ApiError("bad-request", "specify a branch or tags, not both")
  return {
    ...(url && { url }),
    ...(branch && { branch }),
    ...(tags && { branch: `refs/tags/${tags}` }),
    ...(folder && { folder: folder === "." ? "" : folder }),
    ...(checks && { checks }),
  }
}

/** Throws for what is probably a mistyped source, and returns notes on what a later commit or an operator can solve. */
async function inspectSource(
  { engine }: ApiParts,
  app: Application,
  source: Source,
): Promise<readonly string[]> {
  const check = await engine.checkRepository(app.app, source, liveCommits(app))
  const name = nameOf(app)
  switch (check.kind) {
    case "well":
      return check.missing
        .slice(0, 1)
        .map(
          (live) =>
            `It does not contain ${shortCommit(live)}, which is live, so its newest commit is not deployed until you run: immunity deploy ${name}`,
        )
    case "not-yet":
      if (check.cause === "unreadable")
        throw new ApiError("bad-request", `the source was not changed, because ${check.because}`)
      if (check.cause === "no-file")
        throw new ApiError(
          "bad-request",
          `the source was not changed, because ${source.branch} has no ${configPathOf(source)}; push that file first, or name its folder with --path`,
        )
      return [`Nothing can be deployed from it yet, because ${check.because}`]
    case "other-name":
      throw new ApiError(
        "other-name",
        `the source was not changed, because its immunity.yaml has app: ${check.name}. If that is the new name of ${name}, first run: immunity app rename ${name} ${check.name} --reason WHY`,
      )
    default:
      return unreachable(check)
  }
}

/** Throws if no commit could ever pass. A name that the given commit lacks may be misspelt, or new. */
export async function inspectChecks(
  { checksOf }: ApiParts,
  app: string,
  { url, checks }: Source,
  commit: string | undefined,
): Promise<readonly string[]> {
  if (!checks) return []
  const host = checksOf(app, url)
  if (!host) throw new ApiError("bad-request", `checks cannot be required, because ${noGitHost}`)
  if (commit === undefined) return []
  try {
    const { required, others } = reportOn(
      checks,
      await host.checks(commit, AbortSignal.timeout(checksTimeoutMs)),
    )
    const reported = others?.names.map((name) => `"${name}"`).join(", ") || "no other check"
    return required
      .filter(({ state }) => state === "missing")
      .map(
        ({ name }) =>
          `The commit ${shortCommit(commit)} has no check "${name}"; it has ${reported}. If the name is wrong, new commits will wait for it.`,
      )
  } catch (error) {
    return [`New commits will wait until their checks can be read: ${errorText(error)}`]
  }
}
