import { createHash, randomBytes } from "node:crypto"
import { once } from "node:events"
import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"
import { setTimeout } from "node:timers/promises"
import { Type } from "typebox"
import { splitImage } from "../../core/model/services.ts"
import { setRaw } from "../../lib/raw-terminal.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { ContainerFiles, ExecResult, FileChange } from "../../ports/containers.ts"
import type { BindMount } from "./allowlist.ts"
import { Changes, Created, Inspected, InspectedImage, Listed } from "./api-schemas.ts"
import { changeOf } from "./compare.ts"
import { EngineApi } from "./engine-api.ts"
import { factsAt, putArchive } from "./files.ts"
import { type LoopbackPorts, loopbackPortsOf } from "./loopback-ports.ts"
import { pullImage } from "./registry.ts"
import { assignments, fillingBody, type ServiceContainerSpec, serviceBody } from "./service-body.ts"
import { demultiplex, frames, open, upgrade } from "./wire.ts"

type Variables = Readonly<Record<string, string>>

type Image = {
  readonly id: string
  readonly volumes: readonly string[]
  readonly env: Variables
  /** The name by which a registry gives exactly this image; undefined if it was not pulled. */
  readonly pulledAs: string | undefined
}

type Found = {
  readonly isRunning: boolean
  /** The one with which it was created. */
  readonly revision: string | undefined
  /** Its IP address, if it runs in a network and publishes no port. */
  readonly unpublishedAt: string | undefined
}

type Layer = Pick<ContainerFiles, "factsOf"> & {
  readonly revision: string | undefined
  readonly createdAt: number
  readonly changes: readonly FileChange[]
}

/** Not the label of instances, so that nothing which lists, repairs or removes those can find a service. */
const label = "immunity.service"
const emptyImage = "localhost/immunity-empty:1"
const Exec = Type.Object({ Running: Type.Boolean(), ExitCode: Type.Union([Type.Integer(), Type.Null()]) })
const Origin = Type.Object({ Created: Type.String(), Config: Inspected.properties.Config })
const Labelled = Type.Array(
  Type.Object({ Id: Type.String(), Labels: Type.Record(Type.String(), Type.String()) }),
)
const Exited = Type.Object({ StatusCode: Type.Integer() })
const soon = (): AbortSignal => AbortSignal.timeout(180_000)

/** The containers and networks of an agent's services. Names are given without the agent's prefix. */
export class ServiceContainers {
  readonly #api: EngineApi
  readonly #prefix: string

  constructor(socket: string, key: string) {
    this.#api = new EngineApi(socket)
    this.#prefix = `immunity-${key}.`
  }

  async image(reference: string): Promise<Image | undefined> {
    const found = await this.#api.find(InspectedImage, {
      method: "GET",
      path: `/images/${reference}/json`,
      signal: soon(),
    })
    if (!found) return undefined
    const env = Object.fromEntries((found.Config.Env ?? []).map((entry) => entry.split(/=(.*)/s, 2)))
    return {
      id: found.Id,
      volumes: Object.keys(found.Config.Volumes ?? {}),
      env,
      pulledAs: found.RepoDigests?.[0],
    }
  }

  pull(reference: string, signal: AbortSignal): Promise<void> {
    const { repository, tag, digest } = splitImage(reference)
    return pullImage(
      this.#api.socket,
      { repository, manifest: digest ?? tag },
      undefined,
      AbortSignal.any([signal, AbortSignal.timeout(1_200_000)]),
    )
  }

  /** An image without files, for `withOwnNode`. */
  async emptyImage(): Promise<string> {
    if (await this.image(emptyImage)) return emptyImage
    const [query, tar] = [{ fromSrc: "-", repo: emptyImage }, Readable.from([Buffer.alloc(1_024)])]
    await text(
      await open(this.#api.socket, { method: "POST", path: "/images/create", query, tar, signal: soon() }),
    )
    return emptyImage
  }

  /** Creates the network if it is missing. Returns its name in the engine. */
  async network(name: string): Promise<string> {
    const Name = this.#prefix + name
    const find = () =>
      this.#api.find(Type.Unknown(), { method: "GET", path: `/networks/${Name}`, signal: soon() })
    return creations.run(async () => {
      // Podman numbers its bridges, so two engines on one machine would share one. Docker's own names begin alike.
      const bridge = `br-${createHash("sha256").update(Name).digest("hex").slice(0, 12)}`
      const body = {
        Name,
        Driver: "bridge",
        CheckDuplicate: true,
        Options: { "com.docker.network.bridge.name": bridge, isolate: "true" },
      }
      if (!(await find()))
        await this.#api.send({ method: "POST", path: "/networks/create", body, signal: soon() }, [409])
      return Name
    })
  }

  /** Stopped ones count too. */
  async hasContainersIn(network: string): Promise<boolean> {
    const query = { all: "true", filters: JSON.stringify({ network: [this.#prefix + network] }) }
    const request = { method: "GET", path: "/containers/json", query, signal: soon() } as const
    return (await this.#api.call(Listed, request)).length > 0
  }

  /** Leaves a network that is still in use. */
  removeNetwork(name: string): Promise<void> {
    return this.#api.send(
      { method: "DELETE", path: `/networks/${this.#prefix}${name}`, signal: soon() },
      [403, 404, 409, 500],
    )
  }

  loopbackPorts(): Promise<LoopbackPorts> {
    return loopbackPortsOf(this.#api, soon())
  }

  /** For the supervisor, which asks every second. */
  poll(name: string): Promise<Found | undefined> {
    return this.#api.untilChange(this.#path(name), () => this.find(name))
  }

  async find(name: string): Promise<Found | undefined> {
    const found = await this.#api.find(Inspected, {
      method: "GET",
      path: `${this.#path(name)}/json`,
      signal: AbortSignal.timeout(30_000),
    })
    return (
      found && {
        isRunning: ["running", "paused"].includes(found.State.Status),
        revision: found.Config.Labels?.[label],
        unpublishedAt:
          Object.keys(found.HostConfig.PortBindings ?? {}).length > 0
            ? undefined
            : Object.values(found.NetworkSettings.Networks ?? {})[0]?.IPAddress || undefined,
      }
    )
  }

  async create(name: string, revision: string, spec: ServiceContainerSpec): Promise<void> {
    const network = spec.network && (await this.network(spec.network.name))
    const isOwnImage = spec.image === emptyImage || spec.image.startsWith(`localhost/${this.#prefix}`)
    await this.#create(name, revision, serviceBody(spec, network, isOwnImage))
  }

  /** Copies a folder of an image into an empty one, with its owner and mode. */
  async fillFromImage(image: string, mount: Omit<BindMount, "writable">): Promise<void> {
    const name = `task-${randomBytes(6).toString("hex")}`
    await this.#create(name, name, fillingBody(image, mount)).finally(() => this.kill(name))
  }

  async #create(name: string, revision: string, body: object): Promise<void> {
    await this.#api.call(Created, {
      method: "POST",
      path: "/containers/create",
      query: { name: this.#prefix + name },
      body: { ...body, Labels: { [label]: revision } },
      signal: soon(),
    })
  }

  start(name: string): Promise<void> {
    return this.#api.send({ method: "POST", path: `${this.#path(name)}/start`, signal: soon() })
  }

  stop(name: string, graceMs: number): Promise<void> {
    const query = { t: String(graceMs / 1_000) }
    return this.#api.send({ method: "POST", path: `${this.#path(name)}/stop`, query, signal: soon() }, [404])
  }

  /** Its mounted folders stay. */
  async remove(name: string, graceMs: number): Promise<void> {
    await this.stop(name, graceMs)
    await this.kill(name)
  }

  /** Removes a container without letting it shut down. */
  kill(name: string): Promise<void> {
    return this.#delete(this.#path(name))
  }

  /** Also finds the containers of other agents' folders. */
  async killAll(matches: (revision: string) => boolean): Promise<void> {
    const query = { all: "true", filters: JSON.stringify({ label: [label] }) }
    const all = await this.#api.call(Labelled, {
      method: "GET",
      path: "/containers/json",
      query,
      signal: soon(),
    })
    for (const { Id, Labels } of all)
      if (matches(Labels[label] ?? "")) await this.#delete(`/containers/${Id}`)
  }

  #delete(path: string): Promise<void> {
    return this.#api.send(
      { method: "DELETE", path, query: { force: "true", v: "true" }, signal: soon() },
      [404],
    )
  }

  /** Runs a new container to its end. */
  async run(spec: ServiceContainerSpec, signal: AbortSignal): Promise<ExecResult> {
    const name = `task-${randomBytes(6).toString("hex")}`
    await this.create(name, name, spec)
    try {
      await this.start(name)
      const { StatusCode: code } = await this.#api.call(Exited, {
        method: "POST",
        path: `${this.#path(name)}/wait`,
        signal,
      })
      const chunks: Uint8Array[] = []
      await this.output(name, { tail: "200" }, (chunk) => chunks.push(chunk), signal)
      return { code, output: Buffer.concat(chunks).toString() }
    } finally {
      await this.remove(name, 0)
    }
  }

  /** `options` are those of the Engine API. */
  async output(
    name: string,
    options: Readonly<Record<string, string>>,
    write: (chunk: Uint8Array) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const query = { ...options, stdout: "true", stderr: "true" }
    await demultiplex(
      await open(this.#api.socket, { method: "GET", path: `${this.#path(name)}/logs`, query, signal }),
      write,
    )
  }

  /** Yields the standard output of a command in a running container. The result has the end of its error output. */
  async *exec(
    name: string,
    command: readonly string[],
    signal: AbortSignal,
    env: Variables = {},
  ): AsyncGenerator<Uint8Array, ExecResult> {
    const body = { Cmd: command, Env: assignments(env), AttachStdout: true, AttachStderr: true }
    const { Id: id } = await this.#api.call(Created, {
      method: "POST",
      path: `${this.#path(name)}/exec`,
      body,
      signal,
    })
    const response = await open(this.#api.socket, {
      method: "POST",
      path: `/exec/${id}/start`,
      body: { Detach: false, Tty: false },
      signal,
    })
    let [errors, first] = ["", ""]
    for await (const { isStderr, data } of frames(response))
      if (isStderr) errors = `${errors}${Buffer.from(data)}`.slice(-10_000)
      else {
        first ||= Buffer.from(data.subarray(0, 1_000)).toString()
        yield data
      }
    const code = await this.#exitCodeOf(id, signal)
    // Docker reports a program that it cannot start on the standard output.
    return { code, output: errors || (code === 126 || code === 127 ? first : "") }
  }

  /** Runs a command in a running container with the input and output of this process, and returns its exit code. */
  async attach(name: string, command: readonly string[], env: Variables = {}): Promise<number> {
    const { stdin, stdout, stderr } = process
    const Tty = stdin.isTTY === true && stdout.isTTY === true
    const Env = assignments({ ...env, TERM: process.env.TERM || "xterm" })
    const body = { Cmd: command, Env, Tty, AttachStdin: true, AttachStdout: true, AttachStderr: true }
    const { Id: id } = await this.#api.call(Created, {
      method: "POST",
      path: `${this.#path(name)}/exec`,
      body,
      signal: soon(),
    })
    const connection = await upgrade(this.#api.socket, `/exec/${id}/start`, soon(), { Detach: false, Tty })
    function resize(api: EngineApi): void {
      const query = { h: String(stdout.rows), w: String(stdout.columns) }
      void api
        .send({ method: "POST", path: `/exec/${id}/resize`, query, signal: soon() })
        .catch(() => undefined)
    }
    stdin.pipe(connection)
    if (Tty) {
      setRaw(true)
      stdout.on("resize", () => resize(this.#api))
      connection.once("data", () => resize(this.#api))
      await pipeline(connection, stdout, { end: false }).finally(() => setRaw(false))
    } else
      for await (const { isStderr, data } of frames(connection)) {
        const target = isStderr ? stderr : stdout
        if (!target.write(data)) await once(target, "drain")
      }
    stdin.destroy()
    return this.#exitCodeOf(id, soon())
  }

  async #exitCodeOf(exec: string, signal: AbortSignal): Promise<number> {
    for (;;) {
      const { Running, ExitCode } = await this.#api.call(Exec, {
        method: "GET",
        path: `/exec/${exec}/json`,
        signal,
      })
      if (!Running) return ExitCode ?? 1
      await setTimeout(100, undefined, { signal })
    }
  }

  /** What a container has written outside its mounts. Undefined if there is no container. */
  async layer(name: string, signal: AbortSignal): Promise<Layer | undefined> {
    const path = this.#path(name)
    const found = await this.#api.find(Origin, { method: "GET", path: `${path}/json`, signal })
    if (!found) return undefined
    const changes = await this.#api.call(Changes, { method: "GET", path: `${path}/changes`, signal })
    return {
      revision: found.Config.Labels?.[label],
      createdAt: Date.parse(found.Created),
      changes: (changes ?? []).map(changeOf),
      factsOf: (file) => factsAt(this.#api.socket, this.#prefix + name, file, signal),
    }
  }

  /** An image with the present files of a container, which keeps running. Podman's archives of it have no owners. */
  async capture(name: string, signal: AbortSignal): Promise<AsyncDisposable & { readonly image: string }> {
    const repo = `localhost/${this.#prefix}layer`
    const tag = createHash("sha256").update(name).digest("hex").slice(0, 12)
    const image = `${repo}:${tag}`
    const remove = (): Promise<void> =>
      this.#api.send({ method: "DELETE", path: `/images/${image}`, signal: soon() }, [404, 409])
    // A crash may have left one.
    await remove()
    const query = { container: this.#prefix + name, repo, tag, pause: "false" }
    await this.#api.send({ method: "POST", path: "/commit", query, body: {}, signal })
    return { image, [Symbol.asyncDispose]: remove }
  }

  unpack(name: string, folder: string, tar: Readable): Promise<void> {
    return putArchive(this.#api.socket, this.#prefix + name, folder, tar, AbortSignal.timeout(3_600_000))
  }

  #path(name: string): string {
    return `/containers/${this.#prefix}${name}`
  }
}

/** Docker before version 25 creates two networks of one name for simultaneous requests. */
const creations = new SerialQueue()
