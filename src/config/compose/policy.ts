// From the key `compose` and the commit's Compose files to their part of a policy.

import { Value } from "typebox/value"
import type {
  ComposeContainer,
  ComposeImage,
  ComposeRoute,
  ComposeRun,
} from "../../core/model/compose/model.ts"
import { variablesIn } from "../../core/model/compose/templates.ts"
import { maxima } from "../../core/model/maxima.ts"
import type { Policy, ProcessPolicy } from "../../core/model/policy.ts"
import type { ServicePolicy } from "../../core/model/services.ts"
import { isReservedVariable } from "../../core/releases/job-variables.ts"
import { ComposeContainerFields } from "../../ports/compose-schemas.ts"
import type { CommitFiles } from "../../ports/source.ts"
import type { Yaml } from "../document.ts"
import type { File, Pins } from "../schema.ts"
import { pinnedImageProblem } from "../services.ts"
import { buildOf, dockerfileFacts } from "./builds.ts"
import { certificateMounts, withServerNames } from "./certificates.ts"
import { containerOf, portsOf } from "./containers.ts"
import {
  defaultsFor,
  defaultsOf,
  variablesOfAll,
  variablesOfBuild,
  variablesOfContainer,
} from "./defaults.ts"
import { checkCycles } from "./dependencies.ts"
import { envFileMounts } from "./env-file-mounts.ts"
import { defined, integerIn } from "./fields.ts"
import { checkForwardedScheme } from "./forwarded-scheme.ts"
import { mountsOf } from "./mounts.ts"
import { openProduct } from "./open-product.ts"
import type { Member, Product } from "./product.ts"
import { maxReported, Report } from "./report.ts"
import { type Listener, routesOf } from "./routes.ts"
import { composeService } from "./services.ts"
import { at, Mistake, wrong } from "./yaml-tree.ts"

export type ComposePolicy = {
  readonly run: ComposeRun
  readonly images: readonly ComposeImage[]
  readonly services: readonly ServicePolicy[]
  readonly workers: readonly ProcessPolicy[]
  readonly ignored: readonly string[]
  readonly files: readonly string[]
}

type Part = Listener & { readonly baseImage: string | undefined }

/** The containers are part of every release in the journal, and of every message to an agent. */
const maxCharacters = 200_000

/** Reports its problems to `yaml`, and is undefined if there are errors. */
export function readCompose(
  yaml: Yaml,
  file: File,
  files: CommitFiles,
  pins: Pins,
): ComposePolicy | undefined {
  const report = new Report()
  const product = report.attempt(() => openProduct(yaml, file, files, report))
  const policy = product && !yaml.hasErrors ? report.attempt(() => policyOf(product, file, pins)) : undefined
  for (const message of [...report.errors].slice(0, maxReported))
    yaml.problem("C211", ["compose"], message, "error", true)
  for (const message of [...report.warnings].slice(0, maxReported))
    yaml.problem("C315", ["compose"], message, "warning", true)
  return yaml.hasErrors ? undefined : policy
}

function policyOf(product: Product, file: File, pins: Pins): ComposePolicy | undefined {
  const { report } = product
  const bare = partsOf(product)
  const hosts = file.regions.flatMap(({ host }) => host ?? [])
  // Production comes last, and its host is the one that a proxy's file names.
  const served = file.regions.toReversed().flatMap(({ host }) => host ?? [])
  const routes = routesOf(product, bare, hosts).map((route) =>
    withServerNames(route, product.members, served),
  )
  const parts = bare.map((part) => {
    const container = withDefaults(product, part, routes)
    return {
      ...part,
      container: {
        ...container,
        mounts: [...container.mounts, ...envFileMounts(container, bare), ...certificateMounts(part, served)],
      },
    }
  })
  const all = parts.map(({ container }) => container)
  checkSize(all)
  if (hosts.length > 0) for (const container of all) checkForwardedScheme(product, container, routes)
  const services = parts.flatMap(
    (part) => (part.member.role === "service" && report.attempt(() => serviceOf(product, part, pins))) || [],
  )
  const workers = parts.flatMap(({ member }) => report.attempt(() => workerOf(product, member)) ?? [])
  if (report.errors.size > 0) return undefined
  const containers = all.filter(({ role }) => role !== "service")
  const instances = containers.filter(({ role, runsOnce }) => role === "instance" && !runsOnce)
  const usual = instances.find(({ build }) => build) ?? instances[0]
  if (!usual)
    throw new Mistake(
      "no service that keeps running has the role instance; give it to the main one under compose.services, even if that serves no HTTP",
    )
  if (!all.some(({ build, mounts }) => build || mounts.some(({ kind }) => kind === "commit")))
    report.warnings.add(
      `no service is built from the repository or mounts its files, so a commit deploys no code; if an image is yours, add its Dockerfile, as in "${usual.name}: { role: instance, build: Dockerfile }"`,
    )
  if (routes.length === 0 && file.regions.some(({ host, listen }) => host ?? listen))
    report.warnings.add(
      `no service receives requests, although a region has an address; add the port of the one that should, as in "${usual.name}: { role: instance, port: ${parts.find(({ container }) => container === usual)?.ports[0] ?? 80} }"`,
    )
  return {
    run: {
      containers,
      routes,
      main: (typeof file.release === "object" && file.release.service) || usual.name,
    },
    images: all.filter(({ role, build }) => role !== "service" || build).map(imageOf),
    services,
    workers,
    ignored: [...report.ignored],
    files: product.files,
  }
}

function partsOf(product: Product): readonly Part[] {
  const { members, report, commit } = product
  checkCycles(product)
  const builds = new Map(
    members.flatMap((member) => report.attempt(() => [[member, buildOf(product, member)] as const]) ?? []),
  )
  const mounts = mountsOf(
    product,
    [...builds.values()].flatMap((build) => build?.context ?? []),
  )
  return [...builds].flatMap(([member, build]) => {
    const read = (): Part => {
      const facts = build && dockerfileFacts(commit, member, build)
      const listed = portsOf(member.tree)
      const ports = [member.declared.port ?? [], listed.length > 0 ? listed : (facts?.ports ?? [])].flat()
      const container = containerOf(product, member, build, mounts.get(member.name) ?? [])
      return { member, container, ports: [...new Set(ports)], baseImage: facts?.baseImage }
    }
    return report.attempt(read) ?? []
  })
}

function checkSize(containers: readonly ComposeContainer[]): void {
  let characters = 0
  for (const container of containers) {
    characters += JSON.stringify(container).length
    if (characters > maxCharacters)
      throw new Mistake(
        `the services with their env files exceed ${maxCharacters.toLocaleString("en")} characters; move long values into mounted files`,
      )
    const [error] = Value.Check(ComposeContainerFields, container)
      ? []
      : Value.Errors(ComposeContainerFields, container)
    if (error)
      throw new Mistake(
        `${container.name}: ${error.instancePath.slice(1)} ${error.message}; correct it in the Compose file`,
      )
  }
}

function withDefaults(
  product: Product,
  { member, container }: Part,
  routes: readonly ComposeRoute[],
): ComposeContainer {
  const routed = routes
    .filter(({ service }) => service === member.name)
    .flatMap(({ hosts = [], prefix = "" }) => [...hosts, prefix])
  const variables = [...variablesOfContainer(container), ...routed.flatMap(variablesIn)]
  return { ...container, defaults: defaultsFor(variables, defaultsOf(product, member)) }
}

const imageOf = ({ name, image, build, defaults }: ComposeContainer): ComposeImage =>
  defined({ name, image, build, defaults: build ? defaultsFor(variablesOfBuild(build), defaults) : [] })

function serviceOf(
  { commit }: Product,
  { member, container, ports, baseImage }: Part,
  pins: Pins,
): ServicePolicy {
  const { engine } = member.declared
  const service = composeService(container, {
    ports,
    baseImage,
    files: commit.files,
    read: commit.read,
    ...(engine && { engine }),
  })
  if ("problem" in service) return wrong(member.tree, service.problem)
  const refusal = pinnedImageProblem(container.image ?? baseImage ?? "scratch", pins.services)
  return refusal ? wrong(member.tree, refusal) : service
}

function workerOf({ report }: Product, { name, role, tree, declared }: Member): ProcessPolicy | undefined {
  const replicas = at(tree, "deploy", "replicas") ?? at(tree, "scale")
  const size = replicas ? integerIn(replicas) : 1
  if (replicas && (size < 0 || size > maxima.instances))
    wrong(replicas, `use a number from 0 to ${maxima.instances}`)
  if (role === "worker")
    return { name, start: "", service: name, size, ...(!declared.overlap && { recreate: true }) }
  if (replicas && size === 0 && role !== "task")
    wrong(replicas, `write "${name}: none" under compose.services for a service that must not run`)
  if (replicas && size > 1)
    report.ignore(
      replicas,
      role === "instance" ? "the region's size sets the number of instances" : "only one copy runs",
    )
  return undefined
}

export function withCompose(policy: Policy, compose: ComposePolicy | undefined): Policy {
  if (!compose) return policy
  const { build, run } = policy
  const wanted = compose.images.flatMap(({ build: own, defaults }) =>
    own ? [...variablesOfBuild(own), ...defaults.map(({ name }) => name), ...variablesOfAll(defaults)] : [],
  )
  const config = [
    ...new Set([...(build.config ?? []), ...wanted.filter((name) => !isReservedVariable(name))]),
  ]
  const folders = compose.run.containers.flatMap(({ mounts }) =>
    mounts.flatMap((mount) => (mount.kind === "data" ? mount.folder : [])),
  )
  const services = [...(run.services ?? []), ...compose.services]
  const productionHosts = policy.regions.flatMap(({ production, hosts = [] }) => (production ? hosts : []))
  const processes = [...(policy.processes ?? []), ...compose.workers]
  return {
    ...policy,
    build: { ...build, images: compose.images, ...(config.length > 0 && { config }) },
    run: {
      ...run,
      compose: { ...compose.run, ...(productionHosts.length > 0 && { productionHosts }) },
      ...(folders.length > 0 && { data: [...new Set(folders)].sort() }),
      ...(services.length > 0 && { services }),
    },
    ...(processes.length > 0 && { processes }),
  }
}
