import type { Hooks } from "../../ports/hooks.ts"
import { pageUrl } from "./page-url.ts"
import { receiverOf, request } from "./post.ts"
import { signedHeaders, type WebhookOptions } from "./webhook.ts"

/** The caller's signal ends the request earlier. */
const maxCallMs = 3_600_000

/** The longest reason that is kept of a response. */
const longest = 300

/**
 * Calls a hook, signed like a notification. A 2xx approves; any other response's body is the reason for
 * blocking.
 */
export const webhookHooks = ({
  now = Date.now,
  keysOf = () => [],
  addressOf,
  publicUrl = () => "",
}: WebhookOptions): Hooks => ({
  async call(to, call, signal) {
    const receiver = receiverOf(to, addressOf)
    const { id, app, rollout } = call
    const page = rollout === undefined ? undefined : `/a/${app}/r/${rollout}`
    const body = JSON.stringify({ type: "hook", ...call, url: pageUrl({ app, page }, publicUrl()) })
    const headers = { "content-type": "application/json", ...signedHeaders(id, body, keysOf(to), now()) }
    const { status, text } = await request({ receiver, headers, body, timeoutMs: maxCallMs }, signal)
    if (status >= 200 && status <= 299) return undefined
    const [reason = ""] = text.trim().split(/[\r\n]/)
    const isText = reason !== "" && !/^[<{[]/.test(reason)
    return isText
      ? reason.slice(0, longest).toWellFormed()
      : `the webhook ${receiver.shown} returned HTTP ${status}`
  },
})
