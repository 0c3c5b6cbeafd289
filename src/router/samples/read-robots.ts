import Robots from "robots-parser/Robots.js"

export type RobotsFile = {
  /** The rules for all crawlers exclude every page that they do not name. */
  readonly excludesSite: boolean
  /** The targets that are excluded for any crawler, as patterns for `isDenied`, without rules for the whole site. */
  readonly disallowed: readonly string[]
}

const limits = { rules: 1_000, ruleLength: 200 }

export function readRobots(text: string): RobotsFile {
  const disallowed: string[] = []
  let rules = 0
  // The library copies each rule and delay for every crawler of its group, which takes quadratic time and memory.
  class ForAllCrawlers extends Robots {
    override addRule(userAgents: readonly string[], written: string | null, allow: boolean): void {
      const rule = written?.slice(0, limits.ruleLength) ?? ""
      if (!allow && disallowed.length < limits.rules) disallowed.push(...patternsOf(rule))
      rules += 1
      if (rules <= limits.rules && userAgents.includes("*")) super.addRule(["*"], rule, allow)
    }
    override setCrawlDelay(): void {}
  }
  return { excludesSite: new ForAllCrawlers("/robots.txt", text).isDisallowed("/~"), disallowed }
}

/** A rule for the whole site marks a private one, not its actions. One with a space is meant at least up to there. */
function patternsOf(rule: string): readonly string[] {
  const [path = ""] = rule.split(/\s/, 1)
  const pattern = path.endsWith("$") ? path.slice(0, -1) : `${path}*`
  return /^[/*]/.test(path) && !/^\/?\**$/.test(pattern) ? [pattern] : []
}
