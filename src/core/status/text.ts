import { shortCommit } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Command } from "../state/input.ts"

export const percent = (share: number): string => `${Math.round(share * 1_000) / 10}%`

/** `2026-12-24 16:00 UTC` */
export const formatMinute = (at: Instant): string =>
  // biome-ignore lint/style/noRestrictedGlobals: it formats the given time, and reads no clock.
  `${new Date(at).toISOString().slice(0, 16).replace("T", " ")} UTC`

/** The command line for a command that a status suggests, with WHY as the placeholder for the reason. */
export function commandLine(app: string, command: Command): string {
  const words = (): string => {
    if (command.type === "unlock") return `lock release ${app} ${command.lock}`
    if (command.type === "remove-region") return `app remove ${app} --region ${command.region}`
    const number = "rollout" in command && command.rollout !== undefined ? `#${command.rollout}` : ""
    return `${command.type} ${app}${number}`
  }
  return `immunity ${words()} --reason WHY`
}

/** Where no region counts as production, the release of the last region is described. */
export function inProduction(app: Application): string {
  const last = app.regions.findLast(({ stable }) => stable !== undefined)
  if (last?.stable !== undefined && !app.regions.some(({ policy }) => policy.production)) {
    const serves = app.rollouts[last.stable]?.release
    if (serves) return `${shortCommit(serves)} is live in ${last.name}`
  }
  const serving = app.regions.find(({ policy, stable }) => policy.production && stable !== undefined)
  const release = serving?.stable === undefined ? undefined : app.rollouts[serving.stable]?.release
  return release ? `${shortCommit(release)} is live in production` : "nothing is in production yet"
}

export const startEngineAdvice =
  "Unless it is being restarted, start it on that server, such as with systemctl start docker. Instances and services then start by themselves."
