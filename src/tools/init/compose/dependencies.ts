// Decides which of the other services the application needs.

import { kindOfImage } from "../../../core/model/known-images.ts"
import { type Plan, variablesToSet } from "../plan.ts"
import type { Project } from "../project.ts"
import type { Catalog } from "../variables/catalog.ts"
import { isConfidential } from "../variables/settings.ts"
import type { Application } from "./candidates.ts"
import { leftOutService, withLeftOut } from "./left-out.ts"
import { hostsOf } from "./links.ts"
import { type ComposeService, textsOf, type Value } from "./model.ts"
import { imageOfService, translateServer } from "./servers.ts"

/** `running`: the services with the application's image, the web service first. */
type Setting = {
  readonly project: Project
  readonly catalog: Catalog
  readonly running: readonly ComposeService[]
  readonly others: readonly ComposeService[]
  readonly applications: readonly Application[]
}

/** `values`: the application's variables that no service sets. `absent`: the services that are left out. */
type Served = {
  readonly plan: Plan
  readonly values: Readonly<Record<string, Value>>
  readonly absent: readonly ComposeService[]
}

const maxServices = 10

export function withServers(base: Plan, setting: Setting): Served {
  const { project, catalog, running, others } = setting
  // Only a worker may be given a secret, or the address of a server.
  const ofWorkers = running
    .flatMap(({ environment }) => Object.entries(environment))
    .filter(([name, { text }]) => isConfidential(name, text) || text.includes("://"))
  const first: Served = {
    plan: base,
    values: { ...Object.fromEntries(ofWorkers), ...running[0]?.environment },
    absent: [],
  }
  // The application's own database comes first, and gets the variables that name no server.
  const ordered = others.toSorted((a, b) => referencesTo(b, running) - referencesTo(a, running))
  return ordered.reduce(({ plan, values, absent }: Served, service): Served => {
    const { services: uses = [], imageServices = [] } = plan
    const isFull = uses.length + imageServices.length >= maxServices
    const because =
      whyLeftOut(service, setting) ??
      (isFull ? `an application has at most ${maxServices} services` : undefined)
    if (because)
      return {
        plan: withLeftOut(plan, [leftOutService(service, because)]),
        values,
        absent: [...absent, service],
      }
    // Only one service may set a variable.
    const taken = [
      ...variablesToSet(plan),
      ...imageServices.flatMap(({ variables }) => Object.keys(variables)),
    ]
    const { use, image, claimed, leftOut } = translateServer(service, {
      project,
      catalog: catalog.filter(({ name }) => !taken.includes(name)),
      variables: textsOf(values),
      uses,
    })
    return {
      plan: withLeftOut(
        { ...plan, services: uses.concat(use ?? []), imageServices: imageServices.concat(image ?? []) },
        leftOut,
      ),
      values: Object.fromEntries(Object.entries(values).filter(([name]) => !claimed.includes(name))),
      absent: (use ?? image) ? absent : [...absent, service],
    }
  }, first)
}

/** One for a dependency, and one for its name in a variable or a command. */
function referencesTo(service: ComposeService, running: readonly ComposeService[]): number {
  const text = running
    .flatMap(({ environment, command = [] }) => [...Object.values(textsOf(environment)), ...command])
    .join(" ")
  const isNamed = hostsOf(service).some((host) =>
    new RegExp(`(^|[\\s@=(]|//)${RegExp.escape(host)}($|[\\s:/;)])`).test(text),
  )
  return Number(isNamed) + Number(running.some((one) => dependency(one, service)))
}

const dependency = (
  { dependsOn }: ComposeService,
  { name }: ComposeService,
): ComposeService["dependsOn"][number] | undefined => dependsOn.find((one) => one.name === name)

function whyLeftOut(
  service: ComposeService,
  { project, running, others, applications }: Setting,
): string | undefined {
  const kind = kindOfImage(imageOfService(project, service))
  const other = applications.find((one) => one.service === service)?.dockerfiles[0]
  if (other)
    return `it has another image, from ${other.path}${other.target ? ` with the target ${other.target}` : ""}; deploy that as an application of its own`
  if (kind === "proxy") return "Immunity's router replaces a proxy"
  if (kind === "tool") return "it is a tool for developers or operators"
  if (running.some((one) => dependency(one, service)?.mustComplete))
    return "a one-off step must use the application's image"
  if (service.build && kind === undefined)
    return "its image is neither published nor built from the application's code"
  // The code may name a database that the Compose file does not connect it to.
  const isOfOther = others.some((one) => dependency(one, service) && !kindOfImage(one.image ?? ""))
  const isNeeded =
    referencesTo(service, running) > 0 || (kind === "database" && service.profiles.length === 0 && !isOfOther)
  return isNeeded ? undefined : "the application neither names it nor depends on it"
}
