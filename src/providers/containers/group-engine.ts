import { createHash } from "node:crypto"
import { chmod, copyFile, mkdir } from "node:fs/promises"
import { extname, join } from "node:path"
import { Type } from "typebox"
import type { Instant } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import { firstVictimScore } from "../../lib/first-victim.ts"
import {
  type FrontSettings,
  frontPort,
  type GroupEngine,
  type GroupPlace,
  type MemberMount,
  type MemberSpec,
  StartRefused,
} from "../../ports/group-engine.ts"
import type { JobPriority } from "../../ports/sandbox.ts"
import { Created, Listed } from "./api-schemas.ts"
import { buildFeatures } from "./build-features.ts"
import { composeBody } from "./compose-body.ts"
import { cpuShareFor } from "./cpu-share.ts"
import { ownerLabel } from "./docker.ts"
import { DockerImages } from "./docker-images.ts"
import { putLink, seesFolder } from "./files.ts"
import { withOwnNode } from "./own-node.ts"
import { randomPortRange } from "./published-port.ts"
import { freeSubnets } from "./subnets.ts"
import { demultiplex, EngineRefused, open } from "./wire.ts"

const groupLabel = "immunity.group"
const maxSubnetsTried = 20
/** An address for documentation. Older engines would forward the queries of an isolated container to this machine's resolver. */
const noResolver = "192.0.2.1"
const Networks = Type.Array(Type.Object({ Id: Type.String() }))
const Network = Type.Object({ Containers: Type.Optional(Type.Record(Type.String(), Type.Unknown())) })
const Volumes = Type.Object({
  Volumes: Type.Union([Type.Null(), Type.Array(Type.Object({ Name: Type.String() }))]),
})
const Attached = Type.Object({
  NetworkSettings: Type.Object({ Networks: Type.Record(Type.String(), Type.Unknown()) }),
})

/** `host`: the address at which a group's port is published. */
export const groupEngine = (
  socket: string,
  owner: string,
  host = "127.0.0.1",
  priority?: JobPriority,
): GroupEngine => new DockerGroups(socket, owner, host, priority)

const shortHash = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 12)

class DockerGroups extends DockerImages implements GroupEngine {
  readonly #host: string
  readonly #priority: JobPriority | undefined

  constructor(socket: string, owner: string, host: string, priority: JobPriority | undefined) {
    super(socket, owner)
    this.#priority = priority
    this.#host = host
  }

  async requireSupport(signal: AbortSignal): Promise<void> {
    if ((await buildFeatures(this.api, signal)).isPodman)
      throw new Error(
        `compose needs Docker, but the engine at ${this.api.socket} is Podman; install Docker, and name its socket with --engine`,
      )
  }

  async createNetwork(group: GroupPlace, signal: AbortSignal): Promise<void> {
    const [Name, isIsolated] = [group.network, isOffline(group)]
    if (await this.api.find(Network, { method: "GET", path: `/networks/${Name}`, signal })) return
    let problem: unknown = "every subnet overlaps a route of this machine"
    for (const Subnet of [...freeSubnets()].slice(0, maxSubnetsTried)) {
      const body = {
        Name,
        CheckDuplicate: true,
        Internal: isIsolated,
        IPAM: { Config: [{ Subnet }] },
        // An internal network alone would still reach this machine at the bridge's address.
        Options: isIsolated ? { "com.docker.network.bridge.inhibit_ipv4": "true" } : {},
        Labels: this.#labelsOf(group),
      }
      try {
        return await this.api.send({ method: "POST", path: "/networks/create", body, signal })
      } catch (error) {
        if (!(error instanceof EngineRefused)) throw error
        problem = error
      }
    }
    throw new Error(`the network of the instance could not be created: ${errorText(problem)}`)
  }

  async create(group: GroupPlace, member: MemberSpec, signal: AbortSignal): Promise<void> {
    const { container, mounts, published, session } = member
    const body = composeBody(member, member.options)
    const port = published === undefined || group.isIsolated ? undefined : `${published}/tcp`
    const { Id: id } = await this.api.call(Created, {
      method: "POST",
      path: "/containers/create",
      query: { name: container },
      signal,
      body: {
        ...body,
        ...(session && { OpenStdin: session.stdin, StdinOnce: session.stdin, AttachStdin: session.stdin }),
        // With a terminal, the engine would not frame the output that goes to the log.
        Tty: session?.terminal !== undefined,
        Image: await this.localDigest(member.image, signal),
        Labels: { ...this.#labelsOf(group), "immunity.digest": member.image },
        ExposedPorts: port && { [port]: {} },
        NetworkingConfig: { EndpointsConfig: { [group.network]: { Aliases: member.aliases } } },
        HostConfig: {
          ...body.HostConfig,
          ...(session && { Init: true, LogConfig: { Type: "none" } }),
          ...(group.isIsolated && { OomScoreAdj: firstVictimScore }),
          ...cpuShareFor(this.#priority),
          ...(isOffline(group) && { Dns: [noResolver] }),
          NetworkMode: group.network,
          PortBindings: port && { [port]: [{ HostIp: this.#host, HostPort: randomPortRange() }] },
          Binds: mounts.flatMap((mount) => (mount.kind === "path" ? bindOf(mount) : [])),
          Mounts: mounts.flatMap((mount) => (mount.kind === "volume" ? this.#volumeOf(group, mount) : [])),
          Tmpfs: Object.fromEntries(
            mounts.flatMap((mount) => (mount.kind === "tmpfs" ? [[mount.target, mount.options ?? ""]] : [])),
          ),
        },
      },
    })
    const kept = mounts.find((mount) => mount.kind === "path" && !mount.isReadOnly)
    if (
      kept?.kind === "path" &&
      !(await seesFolder(this.api.socket, id, { ...kept, at: kept.target }, signal))
    )
      throw new Error(
        `the container engine at ${this.api.socket} cannot access ${kept.source}; compose needs an engine on the same machine as the agent`,
      )
    for (const link of member.links) await putLink(this.api.socket, id, link, signal)
    if (group.services) await this.connect(group.services, container, signal)
  }

  #volumeOf(
    group: GroupPlace,
    { name, target, isReadOnly }: Extract<MemberMount, { kind: "volume" }>,
  ): object {
    return {
      Type: "volume",
      Source: `${group.network}_${shortHash(name)}`,
      Target: target,
      ReadOnly: isReadOnly,
      VolumeOptions: { Labels: this.#labelsOf(group) },
    }
  }

  async front({ routes, headers }: FrontSettings, folder: string): ReturnType<GroupEngine["front"]> {
    const extension = extname(import.meta.filename)
    const [source, target] = [join(folder, "front"), `/.front.m${extension.slice(1)}`]
    await mkdir(folder, { recursive: true })
    await copyFile(join(import.meta.dirname, `group-front${extension}`), source)
    await chmod(source, 0o444)
    const { command, mounts } = withOwnNode(
      `process.on("SIGTERM", () => process.exit(0)); import("${target}").then(({ runFront }) => runFront(${JSON.stringify(routes)}, ${frontPort}, ${JSON.stringify(headers)}))`,
    )
    return {
      entrypoint: command.slice(0, 1),
      command: command.slice(1),
      user: "65534:65534",
      env: { NODE_OPTIONS: "", LD_PRELOAD: "" },
      options: { capDrop: ["ALL"], noNewPrivileges: true, readOnly: true, stopSignal: "SIGTERM" },
      mounts: [...mounts, { source, at: target }].map(({ source, at }) => ({
        kind: "path",
        source,
        target: at,
        isReadOnly: true,
      })),
    }
  }

  async start(container: string, signal: AbortSignal): Promise<void> {
    await this.api
      .send({ method: "POST", path: `/containers/${container}/start`, signal })
      .catch((error: unknown) => {
        const isFinal = error instanceof EngineRefused && !/already (in use|allocated)/i.test(error.message)
        throw isFinal ? new StartRefused(error.message) : error
      })
  }

  async connect(network: string, container: string, signal: AbortSignal): Promise<void> {
    const found = await this.api.find(Attached, {
      method: "GET",
      path: `/containers/${container}/json`,
      signal,
    })
    if (!found || network in found.NetworkSettings.Networks) return
    await this.api.send({
      method: "POST",
      path: `/networks/${network}/connect`,
      body: { Container: container },
      signal,
    })
  }

  async output(
    container: string,
    since: Instant,
    write: (chunk: Uint8Array) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const query = { follow: "true", stdout: "true", stderr: "true", since: (since / 1_000).toFixed(3) }
    await demultiplex(
      await open(this.api.socket, { method: "GET", path: `/containers/${container}/logs`, query, signal }),
      write,
    )
  }

  async remove(instance: string | undefined, signal: AbortSignal): Promise<void> {
    const label = [
      `${ownerLabel}=${this.owner}`,
      instance === undefined ? groupLabel : `${groupLabel}=${instance}`,
    ]
    const own = { method: "GET", query: { all: "true", filters: JSON.stringify({ label }) }, signal } as const
    const remove = (path: string, query = {}): Promise<void> =>
      this.api.send({ method: "DELETE", path, query, signal }, [404])
    for (const { Id } of await this.api.call(Listed, { ...own, path: "/containers/json" }))
      await remove(`/containers/${Id}`, { force: "true", v: "true" })
    for (const { Name } of (await this.api.call(Volumes, { ...own, path: "/volumes" })).Volumes ?? [])
      await remove(`/volumes/${Name}`)
    for (const { Id } of await this.api.call(Networks, { ...own, path: "/networks" })) {
      const path = `/networks/${Id}`
      const guests = (await this.api.find(Network, { method: "GET", path, signal }))?.Containers ?? {}
      for (const Container of Object.keys(guests))
        await this.api.send(
          { method: "POST", path: `${path}/disconnect`, body: { Container, Force: true }, signal },
          [404],
        )
      await remove(path)
    }
  }

  #labelsOf({ about }: GroupPlace): Readonly<Record<string, string>> {
    return {
      ...Object.fromEntries(
        Object.entries(about).map(([name, value]) => [`immunity.${name}`, String(value)]),
      ),
      [groupLabel]: about.instance,
      [ownerLabel]: this.owner,
    }
  }
}

/** With SELinux, z lets all containers with the mount use it. This machine's own programs must keep their labels. */
const bindOf = ({ source, target, isReadOnly }: Extract<MemberMount, { kind: "path" }>): string =>
  `${source}:${target}:${isReadOnly ? "ro" : "rw"}${target.startsWith("/.throwaway/") ? "" : ",z"}`

const isOffline = ({ isIsolated = false, hasNetwork }: GroupPlace): boolean => isIsolated && !hasNetwork
