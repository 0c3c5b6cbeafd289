import { resolve } from "node:path"
import type { Static } from "typebox"
import type { Digest } from "../../core/model/ids.ts"
import type { SessionSpec } from "../../core/model/session.ts"
import type { Difference } from "../../core/state/events.ts"
import { errorText } from "../../lib/error-text.ts"
import { PacedCheck } from "../../lib/paced-check.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { TaskStreams } from "../../ports/compute.ts"
import {
  type Container,
  type ContainerFiles,
  type ContainerSpec,
  type Containers,
  type ImageContents,
  PortTaken,
  type RunningExec,
} from "../../ports/containers.ts"
import type { JobPriority } from "../../ports/sandbox.ts"
import { type BindMount, bodyOf, refusalOf, type SharedNetwork } from "./allowlist.ts"
import {
  Changes,
  Created,
  containerOf,
  digestOf,
  Inspected,
  InspectedImage,
  Listed,
  Version,
} from "./api-schemas.ts"
import { attachTo } from "./attach.ts"
import { bindMounts, type MountRoots } from "./bind-mounts.ts"
import { changedFiles, changedSettings, changeOf } from "./compare.ts"
import { DockerImages } from "./docker-images.ts"
import { execIn } from "./exec.ts"
import { copyFrom, factsAt, filesOf, kindAt, namesIn, putLink, seesFolder, textAt } from "./files.ts"
import { settingsOf } from "./image-settings.ts"
import { OutsideEnds } from "./outside-ends.ts"
import { demultiplex, EngineRefused, open } from "./wire.ts"

export const ownerLabel = "immunity.agent"
/** For how many lists the details of a running container stay valid. */
const maxCacheHits = 4

export type DockerEngineParts = {
  readonly socket: string
  /** This agent's secret label value. */
  readonly owner: string
  /** The host address on which container ports are published. Defaults to loopback. */
  readonly host?: string | undefined
  /** The folder of containers' configurations, by the container's name; absent: containers get none. */
  readonly configurations?: string | undefined
  /** The folder of data that outlives containers; absent: containers get none. */
  readonly data?: string | undefined
  /** The file that lists this agent's part of BuildKit's cache; absent: that cache is never removed. */
  readonly cacheFile?: string | undefined
  /** Of its containers; absent: normal. */
  readonly priority?: JobPriority | undefined
  /** Starts a container whose network a new one shares; absent: ports are published. */
  readonly networkOf?: ((spec: ContainerSpec) => Promise<SharedNetwork>) | undefined
}

/** Controls Docker or Podman through the Engine API on a unix socket. */
export function dockerEngine(parts: DockerEngineParts): Containers {
  return new DockerEngine(parts)
}

/** Podman binds the ports of a container when a client attaches, and Docker when the container starts. */
function classifyStartError(error: unknown): never {
  throw /already (in use|allocated)/i.test(errorText(error)) ? new PortTaken(errorText(error)) : error
}

class DockerEngine extends DockerImages implements Containers {
  readonly #host: string
  readonly #networkOf: DockerEngineParts["networkOf"]
  readonly #priority: JobPriority | undefined
  readonly #roots: MountRoots
  readonly #inspected = new Map<
    string,
    { readonly state: string; readonly container: Container; cacheHits: number }
  >()
  /** In-flight requests for details of a container in its current state. */
  readonly #inspecting = new Map<string, Promise<Container | undefined>>()
  /** Ids of containers with this agent's mark. */
  readonly #mine = new Set<string>()
  /** To list a container's changes, Docker walks its whole image, which takes seconds of CPU time. */
  readonly #fileChanges = new Map<string, PacedCheck<Static<typeof Changes>>>()
  readonly #ends: OutsideEnds
  readonly #fileAccess = new SerialQueue()

  constructor({
    socket,
    owner,
    host = "127.0.0.1",
    configurations,
    data,
    networkOf,
    priority,
    cacheFile,
  }: DockerEngineParts) {
    super(socket, owner, cacheFile)
    this.#host = host
    this.#priority = priority
    this.#ends = new OutsideEnds(socket)
    this.#networkOf = networkOf
    this.#roots = {
      configurations: configurations === undefined ? undefined : resolve(configurations),
      data: data === undefined ? undefined : resolve(data),
    }
  }

  async version(signal: AbortSignal): Promise<string> {
    const { Version: version } = await this.api.call(Version, { method: "GET", path: "/version", signal })
    return version
  }

  async create(spec: ContainerSpec, signal: AbortSignal): Promise<string> {
    const refusal = refusalOf(spec)
    if (refusal !== undefined) throw new Error(refusal)
    const shown = bindMounts(this.#roots, spec)
    const image = await this.localDigest(spec.image, signal)
    const network = await this.#networkOf?.(spec)
    const mounts = network ? [...shown, network.hosts] : shown
    const create = (init: boolean): Promise<Static<typeof Created> | undefined> =>
      this.api.find(Created, {
        method: "POST",
        path: "/containers/create",
        query: { name: spec.name },
        body: bodyOf(spec, this.#host, { [ownerLabel]: this.owner }, mounts, image, {
          init,
          networkOf: network?.id,
          priority: this.#priority,
        }),
        signal,
      })
    // Process 1 ignores Ctrl-C by default, so a one-off command gets an init process if the engine has one.
    const made = await create(spec.session !== undefined).catch((error: unknown) => {
      if (spec.session && error instanceof EngineRefused) return create(false)
      throw error
    })
    if (!made)
      throw new Error(`there is no image ${spec.image} on this server; push a commit to build a new release`)
    const { Id: id } = made
    // The engine resolved the image itself, so its result is verified.
    const created = await this.#ours(id, signal)
    const because =
      created && digestOf(created.Image) === image
        ? await this.#invisibleFolder(id, shown, signal)
        : `the engine used ${created?.Image ?? "nothing"} instead of ${spec.image}; the container was not started`
    try {
      if (because !== undefined) throw new Error(because)
      for (const link of spec.ordinary?.layer?.links ?? []) await putLink(this.api.socket, id, link, signal)
      return id
    } catch (error) {
      await this.remove(id, signal)
      throw error
    }
  }

  /** Why data folders would lose their content in this container; undefined when they are safe. */
  async #invisibleFolder(
    id: string,
    shown: readonly BindMount[],
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const folder = shown.find(({ writable }) => writable)
    if (!folder || (await seesFolder(this.api.socket, id, folder, signal))) return undefined
    return `the container engine at ${this.api.socket} cannot access the data folder ${folder.source}; run.data needs an engine on the same machine as the agent`
  }

  async attach(id: string, session: SessionSpec, signal: AbortSignal): Promise<TaskStreams> {
    if (!(await this.#isOurs(id, signal))) throw new Error(`the container ${id} no longer exists`)
    return attachTo(this.api.socket, id, session, signal).catch(classifyStartError)
  }

  async start(id: string, signal: AbortSignal): Promise<void> {
    if (!(await this.#isOurs(id, signal))) throw new Error(`the container ${id} no longer exists`)
    await this.api.send({ method: "POST", path: `/containers/${id}/start`, signal }).catch(classifyStartError)
  }

  async stop(id: string, grace: number, signal: AbortSignal): Promise<void> {
    if (!(await this.#isOurs(id, signal))) return
    const query = { t: String(Math.ceil(grace / 1_000)) }
    await this.api.send({ method: "POST", path: `/containers/${id}/stop`, query, signal }, [404])
  }

  async remove(id: string, signal: AbortSignal): Promise<void> {
    if (!(await this.#isOurs(id, signal))) return
    const query = { force: "true", v: "true" }
    await this.api.send({ method: "DELETE", path: `/containers/${id}`, query, signal }, [404])
    this.#mine.delete(id)
  }

  async find(name: string, signal: AbortSignal): Promise<Container | undefined> {
    const found = await this.#ours(name, signal)
    return found && this.#ends.explain(containerOf(found, this.#host))
  }

  problem(): string | undefined {
    return this.#ends.problem
  }

  changes(): number | undefined {
    return this.api.changes()
  }

  async list(signal: AbortSignal): Promise<readonly Container[]> {
    return this.api.untilChange(`containers ${this.owner} ${this.#host}`, () =>
      this.#ends.inList(this.#list(signal)),
    )
  }

  async #list(signal: AbortSignal): Promise<readonly Container[]> {
    const filters = JSON.stringify({ label: [`${ownerLabel}=${this.owner}`] })
    const query = { all: "true", filters }
    const listed = await this.api.call(Listed, { method: "GET", path: "/containers/json", query, signal })
    const found = await Promise.all(
      listed.map(({ Id: id, State: state }) => this.#inspect(id, state, signal)),
    )
    const ids = new Set(listed.map(({ Id }) => Id))
    for (const known of [this.#inspected, this.#mine, this.#fileChanges])
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id)
    return found.filter((container) => container !== undefined)
  }

  /**
   * Details of a container that keeps running are requested only now and then, since each request costs the
   * engine time.
   */
  async #inspect(id: string, state: string, signal: AbortSignal): Promise<Container | undefined> {
    const known = this.#inspected.get(id)
    if (known && known.state === state && state === "running" && known.cacheHits++ < maxCacheHits)
      return known.container
    const key = `${state} ${id}`
    const pending = this.#inspecting.get(key) ?? this.#inspectAgain(id, state, signal)
    this.#inspecting.set(key, pending)
    try {
      return await pending
    } finally {
      if (this.#inspecting.get(key) === pending) this.#inspecting.delete(key)
    }
  }

  async #inspectAgain(id: string, state: string, signal: AbortSignal): Promise<Container | undefined> {
    const found = await this.#ours(id, signal)
    if (!found) return undefined
    const container = containerOf(found, this.#host)
    this.#inspected.set(id, { state, container, cacheHits: 0 })
    return container
  }

  async differences(id: string, spec: ContainerSpec, signal: AbortSignal): Promise<readonly Difference[]> {
    const inspected = await this.#ours(id, signal)
    if (!inspected) return []
    // This request returned everything that a list needs.
    const known = this.#inspected.get(id)
    const container = containerOf(inspected, this.#host)
    if (known && container.state === "running")
      this.#inspected.set(id, { state: known.state, container, cacheHits: 0 })
    const path = `/containers/${id}/changes`
    const paced = this.#fileChanges.get(id) ?? new PacedCheck<Static<typeof Changes>>([])
    this.#fileChanges.set(id, paced)
    const files = spec.ordinary?.layer
      ? []
      : await paced.latest(
          () => this.api.call(Changes, { method: "GET", path, signal }),
          this.#fileChanges.size,
        )
    const { scratch = [], caches = [] } = spec.ordinary ?? {}
    const kept = [...(spec.data ?? []).map(({ at }) => at), ...scratch, ...caches]
    return [
      ...changedFiles(files ?? [], kept),
      ...changedSettings(
        inspected,
        spec,
        this.#host,
        bindMounts(this.#roots, spec),
        await this.localDigest(spec.image, signal),
      ),
    ]
  }

  async files(id: string, signal: AbortSignal): Promise<ContainerFiles> {
    if (!(await this.#isOurs(id, signal))) throw new Error(`the container ${id} no longer exists`)
    const { api } = this
    const request = { method: "GET", path: `/containers/${id}/changes`, signal } as const
    return {
      changes: async () => ((await api.call(Changes, request)) ?? []).map(changeOf),
      factsOf: (path) => factsAt(api.socket, id, path, signal),
      copy: (path, into, maxBytes) => copyFrom(api.socket, id, { path, into, maxBytes }, signal),
    }
  }

  async output(id: string, write: (chunk: Uint8Array) => void, signal: AbortSignal): Promise<void> {
    if (!(await this.#isOurs(id, signal))) return
    const query = { follow: "true", stdout: "true", stderr: "true" }
    const path = `/containers/${id}/logs`
    await demultiplex(await open(this.api.socket, { method: "GET", path, query, signal }), write)
  }

  copyOut(digest: Digest, folder: string, into: string, signal: AbortSignal): Promise<boolean> {
    return this.#withFiles(digest, signal, async (id) => {
      const { volumes = [] } = (await this.image(digest, signal)) ?? {}
      // Podman fills volumes only at a start, which then fails because the entrypoint is a folder.
      if (volumes.length > 0)
        await this.api
          .send({ method: "POST", path: `/containers/${id}/start`, signal })
          .catch(() => undefined)
      return filesOf(this.api.socket, id, folder, into, signal)
    })
  }

  examine<T>(digest: Digest, use: (image: ImageContents) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { socket } = this.api
    return this.#withFiles(digest, signal, async (id) => {
      const path = `/images/${await this.localDigest(digest, signal)}/json`
      const image = await this.api.call(InspectedImage, { method: "GET", path, signal })
      return use({
        settings: settingsOf(image, (await this.#ours(id, signal))?.Config.Healthcheck),
        kindOf: (file) => kindAt(socket, id, file, signal),
        read: (file) => textAt(socket, id, file, signal),
        namesIn: (folder) => namesIn(socket, id, folder, signal),
        copy: (file, into, maxBytes) => copyFrom(socket, id, { path: file, into, maxBytes }, signal),
      })
    })
  }

  async exec(id: string, command: readonly string[]): Promise<RunningExec> {
    if (!(await this.#isOurs(id, AbortSignal.timeout(30_000))))
      throw new Error(`the container ${id} no longer exists`)
    return execIn(this.api, id, command)
  }

  /** Engines show an image's files only through a container. This one cannot run anything. */
  #withFiles<T>(digest: Digest, signal: AbortSignal, use: (id: string) => Promise<T>): Promise<T> {
    return this.#fileAccess.run(async () => {
      const image = await this.localDigest(digest, signal)
      // No instance can have this name; a leftover of an earlier agent is removed first.
      const name = `immunity-${this.owner}.files`
      await this.remove(name, signal)
      const body = {
        Image: image,
        Entrypoint: ["/"],
        Labels: { [ownerLabel]: this.owner },
        HostConfig: { NetworkMode: "none", CapDrop: ["ALL"] },
      }
      const path = "/containers/create"
      const { Id: id } = await this.api.call(Created, { method: "POST", path, query: { name }, body, signal })
      try {
        return await use(id)
      } finally {
        await this.remove(id, AbortSignal.timeout(30_000))
      }
    })
  }

  /**
   * Whether a container has this agent's mark; false when it is gone. Ids are unique and marks never change,
   * so a positive response is cached.
   */
  async #isOurs(id: string, signal: AbortSignal): Promise<boolean> {
    return this.#mine.has(id) || (await this.#ours(id, signal)) !== undefined
  }

  /** Undefined when the container is gone. Throws when it lacks this agent's mark. */
  async #ours(id: string, signal: AbortSignal): Promise<Inspected | undefined> {
    if (!/^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,250}$/.test(id)) throw new Error(`${id} is not a valid container name`)
    const found = await this.api.find(Inspected, { method: "GET", path: `/containers/${id}/json`, signal })
    if (found && found.Config.Labels?.[ownerLabel] !== this.owner)
      throw new Error(`${id} is not a container of this agent and cannot be changed`)
    if (found) this.#mine.add(found.Id)
    return found
  }
}
