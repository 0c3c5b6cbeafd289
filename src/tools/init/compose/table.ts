// Shows a proposal, with the flag that changes each part of it.
import type { ComposeContainer } from "../../../core/model/compose/model.ts"
import type { Policy } from "../../../core/model/policy.ts"
import type { Configuration } from "./configuration.ts"
import type { Proposal, Release } from "./proposal.ts"
import { accessRuleOf, type Service } from "./services.ts"
import { containersOf } from "./slots.ts"

export const releaseAnswer = (release: Release | undefined): string =>
  release === undefined
    ? "none"
    : release === "atStart"
      ? "start"
      : [release.service, release.run ?? []].flat().join(": ")

/** `policy` is absent if the proposal is not valid. */
export function tableOf(
  proposal: Proposal,
  services: readonly Service[],
  policy: Policy | undefined,
  configuration: Configuration | undefined,
): readonly string[] {
  const { release, files, singletonBecause } = proposal
  const containers = policy ? containersOf(policy) : []
  const all = policy?.run.compose?.routes ?? []
  const rows = services.map((service) => {
    const { name, dockerfile, image } = service
    const { role = "none", once } = proposal.services[name] ?? {}
    const container = containers.find((one) => one.name === name)
    const routes = all.filter(
      // The routes of the front page's host are repeated for any host.
      (route) =>
        route.service === name &&
        !(
          route.hosts && all.some((one) => one.service === name && !one.hosts && one.prefix === route.prefix)
        ),
    )
    const rule = accessRuleOf(service)
    const requests = [
      ...new Set(
        routes.map(
          ({ port, tls, hosts = [], prefix = "" }) =>
            `port ${port}${tls ? " with TLS" : ""}${hosts.length > 0 || prefix ? ` for ${hosts[0] ?? ""}${prefix}` : ""}`,
        ),
      ),
      ...(rule ? [`asks for a password (${rule})`] : []),
    ]
    const migrates = typeof release === "object" && release.service === name && release.run === undefined
    return [
      name,
      migrates ? "migration" : once ? `${role}, once` : role,
      dockerfile?.path ?? image,
      requests.join(", "),
      dataOf(container).join(", "),
    ]
  })
  const cells = [["Service", "Role", "Image", "Requests", "Kept data"], ...rows]
  const widths = (cells[0] ?? []).map((_, at) => Math.max(...cells.map((row) => row[at]?.length ?? 0)))
  const local = (configuration?.values ?? []).flatMap(({ key, text, former }) =>
    former === undefined || text?.includes("@")
      ? []
      : `  ${key}=${text}   # was ${former}`.replaceAll("\n", " "),
  )
  const unchanged = (configuration?.local ?? []).map((line) => `  ${line}   # unchanged`)
  return [
    ...cells.map((row) => `  ${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ")}`.trimEnd()),
    "",
    `  Files:      ${files.join(", ")}`,
    `  Migration:  ${release === undefined ? "none found" : release === "atStart" ? "when the containers start" : releaseAnswer(release)}`,
    `  Two copies: ${singletonBecause ? `never, because ${singletonBecause}` : "may run at the same time during a rollout"}`,
    ...(local.length + unchanged.length > 0
      ? ["", "Values that name localhost:", ...local, ...unchanged]
      : []),
  ]
}

const dataOf = (container: ComposeContainer | undefined): readonly string[] =>
  (container?.mounts ?? []).flatMap(({ kind, target }) => (kind === "data" ? target : []))
