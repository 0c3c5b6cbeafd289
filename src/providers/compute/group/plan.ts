// Decides which containers an instance or a task consists of, and what each one runs.
import { posix } from "node:path"
import {
  type ComposeContainer,
  type ComposeMount,
  type ComposeRoute,
  type ComposeRun,
  containerFolder,
  startsGroup,
  type Template,
} from "../../../core/model/compose/model.ts"
import { expand } from "../../../core/model/compose/templates.ts"
import {
  type ComposeValues,
  lookupFor,
  type ResolvedContainer,
  resolveContainer,
  type StandIn,
} from "../../../core/model/compose/values.ts"
import { temporaryFolders } from "../../../core/model/data-folder.ts"
import type { Digest } from "../../../core/model/ids.ts"
import { mapValues } from "../../../core/model/map-values.ts"
import { plainValues } from "../../../core/state/configuration-payload.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import type { ComputeSpec } from "../../../ports/compute.ts"
import type { ImageHealthCheck } from "../../../ports/containers.ts"
import { execLast, literalWordsOf } from "../container-command.ts"
import type { ImageLayout } from "../docker/image-layout.ts"
import type { GroupRecord } from "./records.ts"

/** A container of the release, with a mount for each VOLUME of its image. */
export type ImagedContainer = ComposeContainer & { readonly digest: Digest; readonly layout: ImageLayout }

export type PlannedMember = ImagedContainer & {
  readonly resolved: ResolvedContainer
  readonly check?: ImageHealthCheck | undefined
  readonly listens?: readonly number[] | undefined
}

export type GroupPlan = {
  readonly kind: GroupRecord["kind"]
  readonly members: readonly PlannedMember[]
  /** With their variables replaced. */
  readonly routes: readonly ComposeRoute[]
}

/** How a throwaway environment completes and changes the values. */
export type Surroundings = {
  readonly standIn?: StandIn | undefined
  readonly redirect?: (value: string) => string
}

export function planGroup(
  spec: ComputeSpec,
  compose: ComposeRun,
  containers: readonly ImagedContainer[],
  { standIn, redirect = (value) => value }: Surroundings = {},
): GroupPlan {
  const values = mapValues(
    { ...spec.run.env, ...plainValues(spec.configuration), ...spec.secretEnv },
    redirect,
  )
  const resolve = (container: ImagedContainer): PlannedMember => {
    const resolved = resolveContainer(container, values, standIn)
    const env = { ...resolved.env, ...ownVariables(spec) }
    const mounts = container.mounts.map((mount) =>
      mount.kind === "certificate" ? { ...mount, names: hostsIn(mount.names, values) } : mount,
    )
    return { ...container, mounts, resolved: { ...resolved, env }, check: checkOf(container, resolved) }
  }
  const main = containers.find(({ name }) => name === compose.main)
  if (!main)
    throw new Error(`the release has no container ${compose.main}; correct its name in immunity.yaml`)
  const { start } = spec.run
  const isAlone = spec.task ? !startsGroup({ start, compose }) : start !== ""
  if (compose.isWorker || isAlone) {
    const alone = { ...resolve(main), dependsOn: [], runsOnce: spec.task }
    const member = start === "" ? alone : withCommand(alone, start)
    if (spec.task) return { kind: "command", members: [{ ...member, restarts: undefined }], routes: [] }
    return { kind: "worker", members: withPreparation({ ...member, restarts: undefined }), routes: [] }
  }
  const routes = compose.routes.map((route) => resolveRoute(route, containers, values))
  const members = containers
    .filter(({ role }) => role === "instance")
    .map(resolve)
    .map((member) => {
      const ports = [...new Set(routes.flatMap(({ service, port }) => (service === member.name ? port : [])))]
      // Without this, a proxy would be healthy while the server behind it is still starting.
      const mustListen = ports.length > 0 || (routes.length > 0 && !member.check && !member.runsOnce)
      return mustListen ? { ...member, listens: ports } : member
    })
  return { kind: spec.task ? "start" : "web", members: members.flatMap(withPreparation), routes }
}

/** Adds the folders that the image declares as volumes, which hold data like any other. */
export function withImageVolumes(
  container: ComposeContainer,
  digest: Digest,
  layout: ImageLayout,
): ImagedContainer {
  const { name, mounts, build } = container
  const lasting = mounts.flatMap(({ kind, target }) => (kind === "data" ? [] : target))
  const implied = layout.volumes
    .filter((path) => !mounts.some(({ target }) => target === path))
    .map((target): ComposeMount => {
      if (isWithin(target, [...temporaryFolders, ...lasting]))
        return { kind: "group", name: name + target, target }
      if (build && isWithin(layout.workingFolder, [target]))
        throw new Error(
          `VOLUME ${target} in the image of ${name} holds its working folder, so later releases would keep running the first one's files. Add writable: [${target}] to compose.services.${name} for a fresh copy in each instance, or data: [${target}] to keep it`,
        )
      return { kind: "data", folder: posix.join("/", containerFolder(name, target)), target }
    })
  return { ...container, digest, layout, mounts: [...mounts, ...implied] }
}

/** The variables that every container gets, whatever the Compose file says. */
const ownVariables = ({ run, release, region, id, session }: ComputeSpec): ComposeValues => ({
  ...Object.fromEntries(Object.entries(run.env).filter(([name]) => name.startsWith("IMMUNITY_"))),
  ...(session?.terminal && { TERM: session.terminal.term }),
  IMMUNITY_RELEASE: release,
  IMMUNITY_REGION: region,
  IMMUNITY_INSTANCE: id,
})

function checkOf(
  { health = {}, layout }: ImagedContainer,
  { healthCommand }: ResolvedContainer,
): ImageHealthCheck | undefined {
  const { every = 30_000, timeout = 30_000, retries = 3, command: inherited = [] } = layout.healthCheck ?? {}
  const command = healthCommand ?? inherited
  if (command.length === 0) return undefined
  return {
    command,
    every: health.every || every,
    timeout: health.timeout || timeout,
    retries: health.retries || retries,
  }
}

/** Keeps an entrypoint only if it runs the command that it is given. Any other would start the application instead. */
function withCommand(member: PlannedMember, command: string): PlannedMember {
  const { layout, resolved } = member
  const { words, isWhole } = literalWordsOf(command, Number(resolved.env.PORT ?? layout.env.PORT ?? 0))
  const hasWrapper = resolved.entrypoint === undefined && layout.hasWrapper
  const all = [
    ...(hasWrapper ? layout.entrypoint : []),
    ...(isWhole ? words : ["sh", "-c", execLast(command)]),
  ]
  return {
    ...member,
    check: undefined,
    resolved: { ...resolved, entrypoint: all.slice(0, 1), command: all.slice(1) },
  }
}

function withPreparation(member: PlannedMember): readonly PlannedMember[] {
  if (member.prepare === undefined) return [member]
  const name = `${member.name}.prepare`
  return [
    { ...withCommand(member, member.prepare), name, aliases: [], listens: undefined, runsOnce: true },
    { ...member, dependsOn: [{ name, condition: "completed" }] },
  ]
}

function resolveRoute(
  route: ComposeRoute,
  containers: readonly ComposeContainer[],
  values: ComposeValues,
): ComposeRoute {
  const { defaults = [] } = containers.find(({ name }) => name === route.service) ?? {}
  // A region without the variable of a host name uses the route that matches all.
  const { lookup } = lookupFor({ name: route.service, defaults }, values, () => "")
  return {
    ...route,
    hosts: route.hosts?.flatMap((host) => expand(host, lookup).split(/\s*,\s*/)),
    serverNames: route.serverNames && hostsIn(route.serverNames, values),
    prefix: route.prefix && expand(route.prefix, lookup),
  }
}

/** They become names of files, so anything but a host name is left out. */
const hostsIn = (templates: readonly Template[], values: ComposeValues): readonly string[] => {
  const { lookup } = lookupFor({ name: "", defaults: [] }, values)
  const hosts = templates
    .map((host) => expand(host, lookup).toLowerCase())
    .filter((host) => /^[\w*][\w.-]*$/.test(host))
  return hosts.length > 0 ? [...new Set(hosts)] : ["localhost"]
}

/** Whether one port of one container cannot take all requests. */
export const needsFront = (routes: readonly ComposeRoute[]): boolean =>
  routes.some(
    ({ service, port, strip, tls }) =>
      strip || tls || service !== routes[0]?.service || port !== routes[0]?.port,
  )
