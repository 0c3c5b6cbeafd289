import { stringify } from "yaml"
import type { Declaration } from "../../../config/compose/schema.ts"
import {
  closingLines,
  commented,
  entryLine,
  type Lines,
  name,
  type Settings,
  section,
} from "../pipeline-file.ts"
import { type Access, accessLines } from "../sign-in.ts"
import type { Configuration } from "./configuration.ts"
import type { Proposal } from "./proposal.ts"
import type { Sizing } from "./sizing.ts"

export type Layout = Pick<Settings, "app" | "host" | "notify" | "test" | "ports"> & {
  readonly root: string | undefined
  /** Absent while the values are not known, because they depend on the containers. */
  readonly configuration?: Configuration | undefined
  readonly sizing: Sizing
  /** Whether a migration can be tried on a copy of the data. */
  readonly copiesData: boolean
  readonly explore?:
    | (Access & { readonly env: Readonly<Record<string, string>>; readonly services: readonly string[] })
    | undefined
}

const inOneLine = (value: unknown): string =>
  stringify(value, { collectionStyle: "flow", lineWidth: 0, blockQuote: false, flowCollectionPadding: true })
    .trim()
    .replaceAll(/\[ (?=[^"]*("[^"]*"[^"]*)*$)/g, "[")
    .replaceAll(/ \](?=[^"]*("[^"]*"[^"]*)*$)/g, "]")

/** Why only one copy runs at a time, and why there is no sandbox. */
function limitsOf(
  { singletonBecause, entry }: Proposal,
  { sizing, configuration }: Pick<Layout, "sizing" | "configuration">,
): { readonly single: string | undefined; readonly noSandbox: string | undefined } {
  const single = singletonBecause ?? (sizing.overlaps ? undefined : "the server's memory does not hold two")
  const credential = configuration?.committedCredential
  const noSandbox = [
    entry === undefined && "it serves no HTTP",
    singletonBecause && "only one copy may run",
    credential && `it would use the committed value of ${credential}`,
    !sizing.hasSandbox && "the server's memory does not hold one",
  ].find((because) => typeof because === "string")
  return { single, noSandbox }
}

/** The text of a first immunity.yaml with `compose`. */
export function composeFileText(proposal: Proposal, layout: Layout): string {
  const { files, services, buildEnv, entry } = proposal
  const { app, root, host, ports, configuration, sizing, explore, test, notify } = layout
  const { single, noSandbox } = limitsOf(proposal, layout)
  const hosts = host ? [host, ...(configuration?.hosts ?? [])] : []
  const placement = single
    ? { strategy: "recreate" }
    : entry
      ? { sticky: hosts.length > 1 ? "address" : "sessions" }
      : {}
  const address = entry ? { ...(host && { host: hosts.length > 1 ? hosts : host }), listen: ports[1] } : {}
  const lines: Lines = [
    "version: 1",
    `app: ${name(app)}`,
    ...section("compose", [
      `files: ${inOneLine(files)}   # read from each commit`,
      ...section(
        "services",
        Object.entries(services).map(([service, declared]) => {
          const all = completed(service, declared, configuration)
          return `${name(service)}: ${Object.keys(all).length === 1 ? all.role : inOneLine(all)}`
        }),
      ),
    ]),
    ...section("build", [
      root && `root: ${root}   # all paths are relative to this folder`,
      "network: allowed",
      Object.keys(buildEnv).length > 0 && `env: ${inOneLine(buildEnv)}`,
      Boolean(configuration?.buildConfig.length) && `config: ${inOneLine(configuration?.buildConfig)}`,
    ]),
    ...releaseLines(proposal, layout, single),
    entry !== undefined &&
      (single || !sizing.keepsPrevious
        ? "run: { keep: 0 }   # the previous release stops after a rollout"
        : "run: { keepFor: 1h }   # the previous release keeps running for open tabs and instant rollback"),
    ...section(
      "explore",
      explore
        ? [
            `url: ${host ? `https://${host}` : `http://localhost:${ports[1]}`}`,
            explore.services.length > 0 && `services: ${inOneLine(explore.services)}`,
            ...section("env", Object.entries(explore.env).map(entryLine), "stand-ins for the configuration"),
            ...accessLines(explore),
          ]
        : [],
      "a browser uses each release on an empty database, and compares it with the previous one",
    ),
    ...closingLines({
      test,
      notify,
      isCompared: !single && entry !== undefined,
      isSingleton: single !== undefined && entry !== undefined,
      hasSandbox: !noSandbox,
    }),
    ...section("regions", [
      single && `# One instance at a time, because ${commented(single)}.`,
      noSandbox
        ? `# No sandbox, because ${commented(noSandbox)}.`
        : `- ${inOneLine({ name: "sandbox", listen: ports[0], ...placement })}`,
      `- ${inOneLine({ name: "production", ...address, ...placement })}   # add gate: button to require an approval`,
    ]),
  ]
  return `${lines.filter(Boolean).join("\n")}\n`
}

function completed(
  service: string,
  declared: Declaration,
  configuration: Configuration | undefined,
): Declaration {
  const files = configuration?.files.get(service) ?? []
  return {
    ...declared,
    ...configuration?.routes.get(service),
    ...(files.length > 0 && { files: [...files] }),
  }
}

/** `atStart` serves only the trial, which needs the memory for a second group. A bridge would start a real second copy. */
function releaseLines(
  { release, entry }: Proposal,
  { copiesData, sizing }: Layout,
  single: string | undefined,
): Lines {
  const canTryStart = copiesData && sizing.overlaps && (entry !== undefined || !single)
  if (release === undefined || (release === "atStart" && !canTryStart)) return []
  const copy = release === "atStart" && single ? true : { bridge: true }
  const command = release === "atStart" ? { atStart: true } : release
  const comment = copiesData
    ? "tried on a copy of the data first, with a snapshot from before each migration"
    : "runs once per region, before instances start"
  return [`release: ${inOneLine({ ...command, ...(copiesData && { copy }) })}   # ${comment}`]
}
