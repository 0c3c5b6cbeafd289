import { type Static, Type } from "typebox"
import { gitHosts, type NotifyPolicy } from "../core/model/policy.ts"
import { mailAddress, maybe, strict, webhook } from "./values.ts"

/**
 * Where notifications may go: the keys of a target in immunity.yaml, each with a file in
 * src/providers/notify.
 */
const channels = [
  "webhook",
  "slack",
  "teams",
  "discord",
  "mail",
  "github",
  "gitlab",
  "gitea",
  "cdevents",
] as const

const topics = ["gate", "halt", "rollback", "lock", "hold", "removal", "success"] as const

export const NotifySchema = Type.Array(
  Type.Object(
    {
      ...(Object.fromEntries(
        channels.map((channel) => [channel, maybe(channel === "mail" ? mailAddress : webhook)]),
      ) as Addresses),
      states: maybe(Type.Boolean()),
      on: maybe(
        Type.Array(
          Type.Unsafe<(typeof topics)[number]>(Type.Union(topics.map((topic) => Type.Literal(topic)))),
        ),
      ),
    },
    strict,
  ),
)

type Addresses = Record<(typeof channels)[number], ReturnType<typeof maybe<typeof webhook>>>
type Target = Static<typeof NotifySchema>[number]

const chosen = (target: Target) => channels.filter((channel) => target[channel] !== undefined)

/** An error in a target; undefined when it names one address. */
export function notifyProblem(target: Target): string | undefined {
  const [, second] = chosen(target)
  if (second !== undefined)
    return `this target combines ${chosen(target).join(" and ")}; use a separate list entry for each`
  const [channel] = chosen(target)
  if (target.on !== undefined && channel === "cdevents")
    return "cdevents always receives every deployment event; remove `on`"
  if (target.on !== undefined && gitHosts.includes(channel ?? ""))
    return `${channel} always receives every commit status; remove \`on\``
  return channel !== undefined
    ? undefined
    : `this target has no destination; set one of: ${channels.join(", ")}`
}

export function notifyPolicy(target: Target): NotifyPolicy {
  const [channel = "webhook"] = chosen(target)
  return {
    webhook: target[channel] ?? "",
    ...(channel === "webhook" ? {} : { channel }),
    ...(target.states === false && { states: false }),
    on:
      channel === "cdevents" || gitHosts.includes(channel)
        ? []
        : (target.on ?? topics.filter((topic) => topic !== "success")),
  }
}
