// Joins a proposal and the owner's values into what production gets.
import type { Declaration } from "../../../config/compose/schema.ts"
import { expand } from "../../../core/model/compose/templates.ts"
import { lookupFor } from "../../../core/model/compose/values.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { namesOf } from "../../../core/model/services.ts"
import type { EngineName } from "../../../data/engines/index.ts"
import { connectionStandIn } from "../../../preflight/throwaway/stand-ins.ts"
import type { Needs } from "../description.ts"
import { type Line, productionFile } from "../production-env.ts"
import { below, type Project } from "../project.ts"
import { trustedAddresses } from "../python-servers.ts"
import { variableNamed } from "../variables/catalog.ts"
import { serviceOfScheme } from "../variables/connections.ts"
import { isLocalByDesign, listsHosts, namesLocalhost, type OwnAddress } from "../variables/own-address.ts"
import { isConfidential, isModeVariable, standInFor } from "../variables/settings.ts"
import { buildFilesOf } from "./build-files.ts"
import { hostsNamedBy } from "./entry.ts"
import { furtherRoute, labelOf, portsOnLocalhost, unroutedAmong } from "./further-routes.ts"
import type { Proposal } from "./proposal.ts"
import { namesHost, type Service } from "./services.ts"
import { containersOf, slotsOf } from "./slots.ts"
import { type Circumstances, effectiveValues, textsOf, type Value, valuesFor } from "./values.ts"

type Values = Readonly<Record<string, string>>

export type Configuration = {
  readonly values: readonly Value[]
  /** By service: the uncommitted files that its build gets. */
  readonly files: ReadonlyMap<string, readonly string[]>
  /** By service: how the browser reaches it, besides through the entry. */
  readonly routes: ReadonlyMap<string, Partial<Declaration>>
  /** Production's hosts besides the domain. */
  readonly hosts: readonly string[]
  /** The overrides that are arguments of a build. */
  readonly buildConfig: readonly string[]
  /** The variables that still name localhost, as NAME=VALUE. */
  readonly local: readonly string[]
  /** The keys, such as api.NODE_ENV, that the Compose file fixes to development. Its image may depend on that. */
  readonly inDevelopment: readonly string[]
  /** A committed credential, which a sandbox would use too. */
  readonly committedCredential: string | undefined
}

type Product = { readonly project: Project; readonly services: readonly Service[]; readonly policy: Policy }

export function configurationOf(
  { project, services, policy }: Product,
  { entry: entryName }: Pick<Proposal, "entry">,
  circumstances: Circumstances,
): Configuration {
  const containers = containersOf(policy)
  const running = services.filter(({ name }) =>
    containers.some((one) => one.name === name && one.role !== "service"),
  )
  const entry = running.find(({ name }) => name === entryName)
  const { hostname } = new URL(circumstances.address.origin)
  const servers = running.filter(({ name }) =>
    containers.some((one) => one.name === name && one.role === "instance" && !one.runsOnce),
  )
  const unrouted = unroutedAmong(servers, entry)
  const slots = slotsOf(policy, project)
  const address: OwnAddress = {
    exampleHost: slots
      .find(({ key }) => /^((APP|SITE|PUBLIC)_)?(DOMAIN(_NAME)?|SERVER_NAME)$/.test(key))
      ?.variable.example?.match(/^[\w-]+\.[\w.-]+$/)?.[0],
    origin: circumstances.address.origin,
    others: new Map(
      unrouted.flatMap((one) =>
        portsOnLocalhost(one, entry).map((port) => [
          port,
          circumstances.address.origin.replace(hostname, `${labelOf(one)}.${hostname}`),
        ]),
      ),
    ),
    aliases: [
      ...(policy.run.compose?.routes ?? [])
        .flatMap(({ serverNames = [] }) => serverNames)
        .filter((name) => !name.includes("$")),
      // A front end's server calls the API by the name of its service.
      ...servers.flatMap((one) =>
        running.some((other) => other !== one && namesHost(other.text, one)) ? one.name : [],
      ),
    ],
  }
  const files = new Map(running.map((service) => [service.name, buildFilesOf(project, service, address)]))
  const proposed = valuesFor(policy, slots, { ...circumstances, address })
  const values = [
    ...new Map(
      [
        ...[...files.values()].flat(),
        ...servers.flatMap((one) => trustInProxy(project, one)),
        ...proposed,
      ].map((one) => [one.key, one]),
    ).values(),
  ]
  const texts = textsOf(values)
  const effective = effectiveValues(policy, texts)
  const called = [...effective, ...values.filter(({ key }) => key.startsWith("file."))]
    .flatMap((one) => ("name" in one && listsHosts(one.name) ? [] : (one.text ?? "")))
    .join("\n")
  const ofEntry = effective.flatMap(({ key, text }) => (key.startsWith(`${entry?.name}.`) ? text : []))
  const evidence = { project, entry, hostname, values: called, ofEntry: ofEntry.join("\n") }
  const routes = unrouted
    .flatMap((service) => {
      const route = furtherRoute(service, evidence)
      return route ? [[service.name, route] as const] : []
    })
    .filter(
      ([, { host, path }], at, all) =>
        all.findIndex(([, one]) => one.host === host && one.path === path) === at,
    )
  const routed = (policy.run.compose?.routes ?? []).flatMap(({ service, hosts = [] }) => {
    const { lookup } = lookupFor(
      containers.find(({ name }) => name === service) ?? { name: service, defaults: [] },
      texts,
      () => "",
    )
    return hosts.map((host) => expand(host, lookup))
  })
  const named = [
    ...routes.map(([, { host = "" }]) => String(host).replace("*", hostname)),
    ...routed,
    ...(entry ? hostsNamedBy(entry) : []),
    ...(entry?.kind === "proxy" ? ofEntry : []),
  ]
  const decided = new Set(Object.values(texts))
  const serviceNames = (policy.run.services ?? []).flatMap(namesOf)
  return {
    values,
    routes: new Map(routes),
    files: new Map([...files].map(([name, own]) => [name, own.map(({ path }) => path)])),
    hosts: [...new Set(named.filter((host) => /^[a-z0-9.-]+$/.test(host) && host.endsWith(`.${hostname}`)))],
    buildConfig: containers
      .flatMap(({ name, build }) => (build?.args ?? []).map((one) => `${name}.${one.name}`))
      .filter((key) => key in texts),
    local: [
      ...new Set(
        effective
          .filter(
            ({ name, text }) =>
              namesLocalhost(text) && !text.includes(hostname) && !listsHosts(name) && !isLocalByDesign(name),
          )
          .map(({ name, text }) => (isConfidential(name, text) ? name : `${name}=${text}`)),
      ),
    ],
    inDevelopment: effective.flatMap(({ key, name, text }) =>
      isModeVariable(name) && /^development$/i.test(text) ? key : [],
    ),
    committedCredential: effective.find(
      ({ name, text }) =>
        text !== "" &&
        !decided.has(text) &&
        isConfidential(name, text) &&
        !serviceNames.some((service) => namesHost(text, { name: service })) &&
        !JSON.stringify(policy.run.services ?? []).includes(text),
    )?.key,
  }
}

export const needsOf = (configuration: Configuration | undefined): Needs => ({
  imported: configuration?.values.length ? { source: productionFile } : undefined,
})

/** gunicorn and uvicorn must believe the proxy in front of them that a visitor uses HTTPS. */
function trustInProxy(
  project: Project,
  { name, dockerfile, command, text, kind }: Service,
): readonly Value[] {
  if (
    !dockerfile ||
    kind ||
    !/gunicorn|uvicorn|fastapi|\.sh\b/.test(command) ||
    `${text}${project.read(dockerfile.path)}`.match(/forwarded.allow.ips/i)
  )
    return []
  return Object.entries(trustedAddresses(below(project, dockerfile.context), command)).map(
    ([variable, value]) => ({
      key: `${name}.${variable}`,
      variable: variableNamed([], variable),
      text: value,
      source: "proxy",
    }),
  )
}

const comments: Readonly<Record<Value["source"], string>> = {
  owner: "your own value",
  generated: "generated",
  service: "for a service of the Compose file",
  address: "from production's address",
  proxy: "so that it recognises HTTPS behind the router",
  example: "from the project's example",
  production: "instead of the value for development",
}

/** Each region has its own services, so all may share their passwords, and the addresses that contain them. */
export const linesOf = (values: readonly Value[]): readonly Line[] =>
  values.map(({ key, text, source, variable, need, ofService, former }) => ({
    name: key,
    // The status warns of a variable that the Compose file uses, unless it is set to nothing.
    value: text ?? (need === "referenced" ? "" : undefined),
    comment: `${comments[source]}${text === undefined && variable.documentedIn ? `; see ${variable.documentedIn}` : ""}`,
    isShared:
      ofService !== undefined ||
      (source !== "owner" && source !== "generated") ||
      (source === "owner" &&
        text !== undefined &&
        variable.example !== undefined &&
        !isConfidential(variable.name, text) &&
        namesLocalhost(variable.example)),
    isSecret: source === "generated" || (Boolean(text) && isConfidential(variable.name, text ?? "")),
    former,
  }))

/**
 * The values of a run without the owner's accounts. A disposable server replaces each database that is not in the
 * Compose file. `withAll`: every value that only the owner has gets a stand-in, and not only a required one.
 */
export function trialValues(
  policy: Policy,
  values: readonly Value[],
  withAll: boolean,
): { readonly env: Values; readonly standIns: readonly string[]; readonly servers: readonly EngineName[] } {
  const names = (policy.run.services ?? []).flatMap(namesOf)
  const [env, standIns, servers] = [{} as Record<string, string>, [] as string[], new Set<EngineName>()]
  for (const { key, text, variable, need } of values) {
    const url = text ?? variable.example ?? ""
    const scheme = /^([\w+:]+):\/\//.exec(url)?.[1]
    const engine = serviceOfScheme(scheme)
    const isExternal = engine && !names.some((name) => namesHost(url, { name }))
    if (isExternal) servers.add(engine)
    if (text === undefined && (isExternal || withAll || need === "required")) standIns.push(key)
    const value = isExternal
      ? connectionStandIn(engine, "url", { scheme: scheme?.replace(/\+srv$|(?<=redis)s$/, "") })
      : (text ?? (standIns.includes(key) ? standInFor(variable) : need && ""))
    if (value !== undefined) env[key] = value
  }
  return { env, standIns, servers: [...servers] }
}
