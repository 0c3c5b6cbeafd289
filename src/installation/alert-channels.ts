import { join } from "node:path"
import { secretNames } from "./secret-files.ts"

/** The channels that `service install` offers, by their keys in `notify`. */
export const alertChannels = {
  slack: "Slack, Mattermost or Rocket.Chat",
  discord: "Discord",
  teams: "Microsoft Teams",
  webhook: "Another webhook",
} as const

/** The name under which a channel's URL is stored. */
export const alertName = (channel: string): string => `alerts-${channel}`

/** The names of a server's stored alert URLs by their channels, which `init` writes to `notify`. */
export function alertTargets(dir: string): Readonly<Record<string, string>> {
  const stored = secretNames(join(dir, "webhooks"))
  const channels = Object.keys(alertChannels).filter((channel) => stored.includes(alertName(channel)))
  return Object.fromEntries(channels.map((channel) => [channel, alertName(channel)]))
}
