// Creates the network and the containers of a group. It starts none of them.
import { chmod, mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { ComposeRun } from "../../../core/model/compose/model.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { Clock } from "../../../ports/clock.ts"
import type { ComputeSpec } from "../../../ports/compute.ts"
import type { Containers } from "../../../ports/containers.ts"
import {
  frontPort,
  type GroupArtifact,
  type GroupEngine,
  type MemberSpec,
} from "../../../ports/group-engine.ts"
import type { Fence } from "../../../ports/router.ts"
import type { DataFolders } from "../data-folders.ts"
import type { ImageLayout } from "../docker/image-layout.ts"
import { GroupMounts, type MemberFiles, type MountParts } from "./mounts.ts"
import {
  type GroupPlan,
  type ImagedContainer,
  needsFront,
  type PlannedMember,
  planGroup,
  type Surroundings,
  withImageVolumes,
} from "./plan.ts"
import type { GroupRecord, Member } from "./records.ts"

export type GroupParts = Pick<MountParts, "dataRoot" | "issueCertificate"> & {
  /** The agent's folder, which the engine must see at the same path. */
  readonly dir: string
  readonly containers: Containers
  readonly engine: GroupEngine
  readonly clock: Clock
  /** Twelve hex digits, unique to the agent. */
  readonly key: string
  /** Throws if the release may not run here. */
  readonly artifactOf: (digest: Digest, signal: AbortSignal) => Promise<GroupArtifact>
  /** Set in a throwaway environment. */
  readonly isolation?: Isolation | undefined
}

type Isolation = Surroundings & {
  readonly hasNetwork?: boolean | undefined
  /** Gives a new group its way to the services and to the caller. */
  readonly connect: (group: GroupRecord) => Promise<void>
}

type Context = GroupParts & {
  readonly data: DataFolders
  readonly layoutOf: (image: Digest, signal: AbortSignal) => Promise<ImageLayout>
  readonly save: (record: GroupRecord) => Promise<void>
}

/** Compose's names begin with a letter or a digit, so no service has this one. */
const frontName = "_front"
/** A group without HTTP needs an address too. Nothing listens at this port. */
const discardPort = 9

export const folderOf = (dir: string, id: string): string => join(dir, "groups", id)

/** Saves the record before anything exists in the engine, so that a later agent can remove what a crash has left. */
export async function createGroup(
  spec: ComputeSpec,
  compose: ComposeRun,
  { app, epoch }: Fence,
  context: Context,
  signal: AbortSignal,
): Promise<GroupRecord> {
  const { engine, key, isolation } = context
  const { id, region, release, digest } = spec
  await engine.requireSupport(signal)
  const { images, tree, builtFor } = await context.artifactOf(digest, signal)
  const containers: ImagedContainer[] = []
  for (const container of compose.containers) {
    const image = images[container.name]
    if (!image)
      throw new Error(`the release has no image for ${container.name}; push a commit to build a new one`)
    containers.push(withImageVolumes(container, image, await context.layoutOf(image, signal)))
  }
  const plan = planGroup(spec, compose, containers, isolation)
  const foreign = isolation ? undefined : foreignHostOf(spec, compose, builtFor)
  // Requests arrive under this name, so the application may put it into its pages.
  const borrowed = plan.routes.flatMap(({ serverNames }) => serverNames?.[0] ?? [])
  const isFenced = !isolation && foreignHostOf(spec, compose, [...builtFor, ...borrowed]) !== undefined
  const entry = entryOf(plan, isFenced)
  const record: GroupRecord = {
    about: { app, region, release, instance: id, epoch },
    // Docker takes a container's gateway from its first network by name, and a change breaks its connections. So a
    // worker's own network sorts before those that it visits, and all sort before the region's.
    network: `immunity-${key}-${plan.routes.length > 0 ? "web" : "own"}-${id}`,
    services: spec.network,
    isIsolated: isolation !== undefined,
    ...(isolation?.hasNetwork && { hasNetwork: true }),
    ...{ digest, kind: plan.kind, entry, members: [], warnings: [] },
    hasSession: spec.session !== undefined,
    createdAt: context.clock.now(),
    phase: "creating",
  }
  await context.save(record)
  const folder = folderOf(context.dir, id)
  await mkdir(folder, { recursive: true })
  await chmod(join(folder, ".."), 0o700)
  const mounts = new GroupMounts({ ...context, spec, app, folder, tree, signal })
  await mounts.openData(containers)
  await engine.createNetwork(record, signal)
  const members: Member[] = []
  const create = (name: string, member: Omit<MemberSpec, "container">): Promise<void> => {
    const published = name === entry.name && !spec.task ? entry.port : undefined
    return engine.create(record, { ...member, container: containerOf(key, id, name), published }, signal)
  }
  for (const planned of plan.members) {
    const { name, digest: image, options } = planned
    const files = await mounts.of(planned)
    // A task must not take the name of a container in the groups that it visits.
    const aliases = plan.kind === "command" ? [] : [name, ...planned.aliases]
    await create(name, { ...planned.resolved, ...files, image, aliases, options, session: spec.session })
    members.push(
      memberOf(planned, containerOf(key, id, name), spec.task || spec.run.isDisposable ? undefined : files),
    )
  }
  const image = plan.members[0]?.digest
  if (entry.name === frontName && image) {
    const settings = await engine.front(
      { routes: plan.routes, headers: isFenced ? ownOriginOnly : [] },
      folder,
    )
    await create(frontName, {
      ...settings,
      image,
      workingFolder: "/",
      hostname: undefined,
      aliases: [frontAlias],
      links: [],
    })
    members.push({
      name: frontName,
      container: containerOf(key, id, frontName),
      image,
      dependsOn: [],
      listens: [frontPort],
    })
  }
  const created = {
    ...record,
    members,
    createdAt: context.clock.now(),
    warnings: [
      ...mounts.warnings,
      ...unsetWarnings(plan, app),
      ...(foreign && plan.kind === "web" ? [foreignWarning(foreign, region)] : []),
    ],
  }
  await isolation?.connect(created)
  return created
}

const frontAlias = "immunity-front"

/** The name under which another container in the group's network reaches its entry. */
export const hostOf = ({ name }: GroupRecord["entry"]): string => (name === frontName ? frontAlias : name)

/** No instance or service has an underscore in its name. */
const containerOf = (key: string, id: string, name: string): string => `immunity-${key}_${id}_${name}`

function entryOf({ routes, members }: GroupPlan, addsHeaders: boolean): GroupRecord["entry"] {
  if (needsFront(routes) || (addsHeaders && routes.length > 0)) return { name: frontName, port: frontPort }
  return { name: routes[0]?.service ?? members.at(-1)?.name ?? "", port: routes[0]?.port ?? discardPort }
}

/** The first of `known` that is a host of production, if the instance belongs to another region. */
function foreignHostOf(
  { run }: ComputeSpec,
  { productionHosts = [] }: ComposeRun,
  known: readonly string[],
): string | undefined {
  return productionHosts.includes(run.env.IMMUNITY_HOST ?? "")
    ? undefined
    : known.find((host) => productionHosts.includes(host))
}

const ownOriginOnly = ["Content-Security-Policy", "connect-src 'self'; form-action 'self'"]

const foreignWarning = (host: string, region: string): string =>
  `An image was built with production's address ${host}, so the pages of ${region} may call only their own host. To make them work here, give the build a relative address such as /api.`

function memberOf(planned: PlannedMember, container: string, files: MemberFiles | undefined): Member {
  const { name, dependsOn, restarts, runsOnce, digest: image, check, listens, options, mounts } = planned
  const copies = mounts.flatMap(({ kind, target, isReadOnly }) => {
    const mount =
      kind === "commit" && !isReadOnly ? files?.mounts.find((one) => one.target === target) : undefined
    return mount?.kind === "path" ? { source: mount.source, target } : []
  })
  const mounted = mounts
    .map(({ target }) => target)
    .filter((at) => !copies.some(({ target }) => target === at))
  return {
    ...{ name, container, image, dependsOn, restarts, runsOnce, check, listens },
    memory: options.memory,
    stopGrace: options.stopGrace,
    layer:
      files && !runsOnce
        ? {
            mounted: [...mounted, ...files.links.map(({ to }) => join(to, ".."))],
            links: files.links,
            copies,
          }
        : undefined,
  }
}

function unsetWarnings({ members }: GroupPlan, app: string): readonly string[] {
  const names = [...new Set(members.flatMap(({ resolved }) => resolved.unset))]
  return names.length === 0
    ? []
    : [
        `The Compose file uses variables that have no value, so they are empty: ${names.join(", ")}. Set each, if only to an empty value, with: immunity config set ${app} NAME=VALUE --reason WHY`,
      ]
}
