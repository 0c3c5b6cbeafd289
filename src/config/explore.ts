import type { ExplorePolicy } from "../core/model/policy.ts"
import { acceptedIn } from "./accept.ts"
import type { Yaml } from "./document.ts"
import type { File } from "./schema.ts"
import { hostsOf } from "./units.ts"

/** Without the key, these are the defaults. */
export function explorePolicy({
  explore,
  run,
  ...file
}: Pick<File, "explore" | "run" | "accept" | "responses">): ExplorePolicy {
  const {
    services = [],
    env = {},
    paths = [],
    allow = [],
    steps = 100,
    url,
    ...others
  } = typeof explore === "object" ? explore : {}
  const host = (typeof run?.health === "object" && run.health.host?.toLowerCase().replace(/:\d+$/, "")) || ""
  // Browsers restrict plain HTTP on every host but localhost.
  const usualUrl = /^[a-z0-9][a-z0-9.-]*\.[a-z]+$/.test(host) ? `https://${host}` : "http://localhost:8080"
  return {
    services,
    env,
    paths,
    allow,
    steps,
    url: url ?? usualUrl,
    ...others,
    accept: acceptedIn(file) ?? [],
  }
}

export function checkExplore(yaml: Yaml, { explore, run, regions }: File): void {
  const hasPages = run?.health !== "none" && (run?.protocol ?? "http1") === "http1"
  if (explore && !hasPages)
    yaml.problem(
      "C202",
      ["explore"],
      "a browser cannot explore an application that serves no HTTP/1.1; remove explore",
    )
  const own = regions.flatMap(({ host }) => (host === undefined ? [] : hostsOf(host)))
  for (const [i, host] of (typeof explore === "object" ? (explore.allow ?? []) : []).entries())
    if (own.includes(host))
      yaml.problem(
        "C202",
        ["explore", "allow", i],
        `${host} is the host of a region, to whose data the browser would write; remove it`,
      )
  regions.forEach(({ gate }, i) => {
    if (!explore && typeof gate === "object" && gate.when === "changed")
      yaml.problem(
        "C202",
        ["regions", i, "gate", "when"],
        "only an exploration can show that nothing has changed; add explore: true, or remove when",
      )
  })
}
