import { type Case, sourceOf } from "./cases.ts"
import type { Settings } from "./settings.ts"
import { storefrontSourceOf } from "./storefront-case.ts"
import { StorefrontTraffic } from "./storefront-traffic.ts"
import { Traffic } from "./traffic.ts"

/** The immunity.yaml of the first commit and of the case's commit. */
export type Configs = { readonly firstFile: string; readonly file: string }

export function configsOf(of: Case, app: string, port: number, settings: Settings): Configs {
  const { size, window, historyMs, rehearse } = settings
  // With `rehearse`, the file has the keys that `immunity init` writes.
  const fileWith = (keys: string, accept: readonly string[] = []): string =>
    `version: 1\napp: ${app}\nstart: node server.js\nregions: [{ name: production, listen: ${port}, size: ${size}${keys}${rehearse ? ", sticky: sessions" : ""} }]\n` +
    `responses: ${JSON.stringify({ accept, ...(rehearse && { rehearse: true }) })}\n`
  return {
    // The first bake records the reference for cold starts, memory, CPU and the watch.
    firstFile: fileWith(`, bake: ${historyMs}ms`),
    file: fileWith(window ? `, compare: { for: ${window} }, bake: ${window}` : "", of.accept),
  }
}

/** The change.js of the case's commit. */
export const changeOf = (of: Case): string => (of.app ? storefrontSourceOf(of) : sourceOf(of))

export function startTraffic(of: Case, port: number, rate: number): Traffic | StorefrontTraffic {
  if (of.app) return new StorefrontTraffic(port, rate)
  const traffic = new Traffic(port, rate)
  // Long polls that began with the release would be an incident of their own, for which the rollout is held.
  if (of.traffic === "long polls") traffic.add(of.traffic)
  return traffic
}

/** Adds the traffic that begins with the case's commit. */
export function addUnusualTraffic(of: Case, traffic: Traffic | StorefrontTraffic): void {
  if (traffic instanceof StorefrontTraffic && of.traffic === "campaign") traffic.addCampaign()
  if (traffic instanceof Traffic && (of.traffic === "crawler" || of.traffic === "heavy client"))
    traffic.add(of.traffic)
}
