import { readPolicy } from "../src/config/read-policy.ts"
import { countOfNoun } from "../src/core/model/format-numbers.ts"
import { thresholds } from "../src/core/model/thresholds.ts"

const hour = 3_600_000
const withDefaults = `version: 1
app: shop
start: node server.js
explore: true
regions: [{ name: production, listen: 8102 }]
`

/** The figures that the manual quotes within sentences, by the names of their markers. */
export function manualFigures(): Readonly<Record<string, string>> {
  const read = readPolicy(withDefaults, { file: "immunity.yaml" })
  const { skewProtection, explore, regions } = "policy" in read ? read.policy : {}
  const watch = regions?.[0]?.watch
  if (!watch || !skewProtection || !explore)
    throw new Error("watch, skewProtection or explore.steps has no default; update the pages that quote it")
  return {
    verification: countOfNoun(thresholds.usage.period / (24 * hour), "day"),
    watch: countOfNoun(watch / hour, "hour"),
    skew: countOfNoun(skewProtection / hour, "hour"),
    steps: countOfNoun(explore.steps, "step"),
  }
}
