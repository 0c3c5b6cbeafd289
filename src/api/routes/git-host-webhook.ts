import { maxima } from "../../core/model/maxima.ts"
import { type Application, configPathOf } from "../../core/state/application.ts"
import { newestRelease } from "../../core/state/newest-release.ts"
import { policyReader } from "../../engine/read-policy-of.ts"
import type { GitHost, GitHostEvent } from "../../ports/git-host.ts"
import type { Api } from "../api.ts"
import { reads } from "../contract/reads.ts"
import { ApiError, type ApiParts } from "../parts.ts"
import { code, lostProtection } from "../views/protection.ts"
import { presentState } from "./reads.ts"
import { routeOf } from "./route.ts"

/** Git hosts time out after 10s. */
const patience = 8_000

/**
 * A webhook only triggers a poll of the repository. A connected host must sign it, and receives a comment for
 * a merge request event.
 */
export function gitHostWebhook(api: Api, parts: ApiParts): void {
  api.removeAllContentTypeParsers()
  api.addContentTypeParser("*", (request, payload, done) => {
    const { app } = request.params as { readonly app: string }
    const isRead = parts.gitHostOf?.(app) !== undefined
    const read: Buffer[] = []
    let size = 0
    const take = (part: Buffer): void => {
      size += part.length
      if (isRead) read.push(part)
      if (size <= maxima.webhookBytes) return
      payload.off("data", take).off("end", end).resume()
      done(
        new ApiError(
          "too-large",
          `the request body exceeds ${maxima.webhookBytes} bytes: send a smaller request`,
        ),
      )
    }
    const end = (): void => done(null, Buffer.concat(read))
    payload.on("data", take).on("end", end).on("error", done)
  })
  api.route({
    ...routeOf(reads.hint),
    handler: async ({ params, headers, body }, reply) => {
      const state = presentState(parts, params.app)
      const gitHost = parts.gitHostOf?.(params.app)
      const event = gitHost?.read(headers, Buffer.isBuffer(body) ? body : Buffer.alloc(0))
      if (gitHost && !event)
        throw new ApiError(
          "wrong-token",
          `the webhook signature for ${params.app} is missing or invalid; reconnect the Git host: immunity webhook connect ${params.app} NAME`,
        )
      parts.engine.hint(params.app)
      if (gitHost && event?.kind === "merge-request")
        await comment(parts, state, gitHost, event).catch((error: Error) => {
          // GitLab disables a webhook that keeps failing, including its push events.
          parts.log.warn(
            { app: params.app },
            `cannot comment on merge request ${event.number}: ${error.message}`,
          )
        })
      return reply.code(202).send({ ok: true })
    },
  })
}

/** Comments on how a merge request's immunity.yaml changes the deployment safeguards. */
async function comment(
  parts: ApiParts,
  app: Application,
  gitHost: GitHost,
  { number, into, head }: Extract<GitHostEvent, { kind: "merge-request" }>,
): Promise<void> {
  const { source } = app
  if (into !== source.branch) return
  const signal = AbortSignal.timeout(patience)
  const path = configPathOf(source)
  const file = await gitHost.file(path, head, signal)
  const policyOf = await policyReader({ ...parts, namesOf: parts.engine.names.of }, app.app, source)
  const read = await policyOf(file, "unread")
  const present = newestRelease(app)?.policy
  const found =
    "problems" in read ? read.problems.map(code) : present ? lostProtection(present, read.policy) : []
  const title =
    "problems" in read
      ? `**${code(path)} is invalid: ${code(app.app)} would reject this commit.**`
      : `**This change weakens the deployment safeguards of ${code(app.app)}:**`
  const text =
    found.length === 0
      ? `This change does not weaken the deployment safeguards of ${code(app.app)}.`
      : `${title}\n\n${found.map((sentence) => `- ${sentence}`).join("\n")}`
  const mark = `<!-- immunity ${app.app} -->`
  await gitHost.comment(number, { mark, text, anew: found.length > 0 }, signal)
}
