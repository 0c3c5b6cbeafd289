import { randomBytes } from "node:crypto"
import { Type } from "typebox"
import type { ContainerOptions } from "../../core/model/compose/model.ts"
import { firstVictimScore } from "../../lib/first-victim.ts"
import type { JobPriority } from "../../ports/sandbox.ts"
import { type BindMount, bindOf, type SharedNetwork } from "./allowlist.ts"
import { Created, Listed } from "./api-schemas.ts"
import { buildFeatures } from "./build-features.ts"
import { type ComposeSettings, composeBody } from "./compose-body.ts"
import { cpuShareFor } from "./cpu-share.ts"
import { ownerLabel } from "./docker.ts"
import { EngineApi } from "./engine-api.ts"
import { pullImage } from "./registry.ts"
import { assignments, serviceShmSize } from "./service-body.ts"
import { demultiplex, open } from "./wire.ts"

type Variables = Readonly<Record<string, string>>
type Creation = Readonly<Record<string, unknown>> & { readonly Image: string; readonly HostConfig: object }

export type SidecarSpec = {
  /** A digest, or a name with a tag, which is pulled if the engine lacks it. */
  readonly image: string
  readonly command: readonly string[]
  /** Absent: root. */
  readonly user?: string
  readonly mounts: readonly BindMount[]
  readonly env?: Variables
}

/** An image that runs its own entry point as its own user. */
type ImageSpec = {
  readonly image: string
  readonly env: Variables
  readonly args: readonly string[]
  readonly volumes: readonly string[]
  /** They take the place of volumes. */
  readonly mounts: readonly BindMount[]
  readonly network: SharedNetwork
}

/** A service of a Compose file. Its `volumes` are filled from the image, and removed with the container. */
type ComposeSpec = Omit<ImageSpec, "env" | "args"> & {
  readonly settings: ComposeSettings
  readonly options: ContainerOptions
  readonly tmpfs: Variables
}

const Inspected = Type.Object({ State: Type.Object({ Running: Type.Boolean() }) })

const soon = (): AbortSignal => AbortSignal.timeout(120_000)

/** Runs services and Immunity's own programs beside the containers of a throwaway environment. They have only loopback. */
export class Sidecars {
  readonly #api: EngineApi
  readonly #owner: string
  readonly #priority: JobPriority | undefined

  constructor(socket: string, owner: string, priority?: JobPriority) {
    this.#priority = priority
    this.#api = new EngineApi(socket)
    this.#owner = owner
  }

  /** Returns the container's ID. */
  start({ image, command, user = "0:0", mounts, env }: SidecarSpec): Promise<string> {
    return this.#start({
      Image: image,
      Entrypoint: command.slice(0, 1),
      Cmd: command.slice(1),
      Env: assignments({ ...env, NODE_OPTIONS: "", LD_PRELOAD: "" }),
      User: user,
      Hostname: "throwaway",
      HostConfig: {
        NetworkMode: "none",
        Sysctls: { "net.ipv4.ip_unprivileged_port_start": "0" },
        Binds: mounts.map(({ source, at, writable }) => `${source}:${at}:${writable ? "rw" : "ro"}`),
        CapDrop: ["ALL"],
        CapAdd: ["DAC_OVERRIDE", "FOWNER"],
        // SELinux would otherwise require new labels on this machine's libraries.
        SecurityOpt: ["no-new-privileges", "label=disable"],
        ShmSize: serviceShmSize,
      },
    })
  }

  /** Returns the container's ID. Its volumes are empty, and in memory. */
  startImage({ image, env, args, volumes, mounts, network }: ImageSpec): Promise<string> {
    return this.#start({
      Image: image,
      Cmd: args.length > 0 ? args : undefined,
      Env: assignments(env),
      HostConfig: {
        NetworkMode: `container:${network.id}`,
        Binds: [network.hosts, ...mounts].map(bindOf),
        Tmpfs: Object.fromEntries(volumes.map((path) => [path, "rw,exec,mode=777"])),
        CapDrop: ["ALL"],
        CapAdd: ["CHOWN", "DAC_OVERRIDE", "FOWNER", "KILL", "NET_BIND_SERVICE", "SETGID", "SETUID"],
        SecurityOpt: ["no-new-privileges"],
        LogConfig: { Type: "json-file" },
      },
    })
  }

  /** Returns the container's ID. `ServiceContainers` finds it by `name`. */
  startCompose(
    name: string,
    { image, settings, options, volumes, tmpfs, mounts, network }: ComposeSpec,
  ): Promise<string> {
    // The container that provides the network has these settings.
    const {
      dns: _dns,
      dnsSearch: _search,
      extraHosts: _hosts,
      sysctls: _sysctls,
      tty: _tty,
      ...own
    } = options
    const body = composeBody({ ...settings, hostname: undefined }, own)
    const creation = {
      ...body,
      Image: image,
      Volumes: Object.fromEntries(volumes.map((path) => [path, {}])),
      HostConfig: {
        ...body.HostConfig,
        NetworkMode: `container:${network.id}`,
        Binds: [network.hosts, ...mounts].map(bindOf),
        Tmpfs: tmpfs,
        ShmSize: options.shmSize ?? serviceShmSize,
      },
    }
    return this.#start(creation, name)
  }

  /** The end of a container's output; undefined while it runs. */
  async lastOutput(id: string): Promise<string | undefined> {
    const request = { method: "GET", signal: soon() } as const
    const { State } = await this.#api.call(Inspected, { ...request, path: `/containers/${id}/json` })
    if (State.Running) return undefined
    const query = { stdout: "true", stderr: "true", tail: "100" }
    const chunks: Uint8Array[] = []
    await demultiplex(
      await open(this.#api.socket, { ...request, path: `/containers/${id}/logs`, query }),
      (chunk) => chunks.push(chunk),
    )
    return Buffer.concat(chunks).toString()
  }

  async #start(spec: Creation, name = randomBytes(4).toString("hex")): Promise<string> {
    const { Id: id } = (await this.#create(spec, name)) ?? (await this.#pullAndCreate(spec, name))
    await this.#api.send({ method: "POST", path: `/containers/${id}/start`, signal: soon() })
    return id
  }

  /** Runs a container to its end. */
  async run(spec: SidecarSpec): Promise<void> {
    const id = await this.start(spec)
    await this.#api.send({ method: "POST", path: `/containers/${id}/wait`, signal: soon() })
    await this.removeAllContainers()
  }

  /** Removes the owner's instances too. One that shares a network must go before the container that provides it. */
  async removeAllContainers(): Promise<void> {
    const query = { all: "true", filters: JSON.stringify({ label: [`${ownerLabel}=${this.#owner}`] }) }
    for (let pass = 0; pass < 5; pass++) {
      const listed = await this.#api.call(Listed, {
        method: "GET",
        path: "/containers/json",
        query,
        signal: soon(),
      })
      if (listed.length === 0) return
      for (const { Id: id } of listed) {
        // Podman would first wait ten seconds for the container to stop.
        await this.#api.send(
          { method: "POST", path: `/containers/${id}/kill`, signal: soon() },
          [404, 409, 500],
        )
        const removal = { path: `/containers/${id}`, query: { force: "true", v: "true" }, signal: soon() }
        await this.#api.send({ method: "DELETE", ...removal }, [404, 409, 500])
      }
    }
  }

  async #pullAndCreate(spec: Creation, name: string): Promise<{ readonly Id: string }> {
    const [repository = "", tag = ""] = spec.Image.split(/:(?=[^/]*$)/)
    await pullImage(this.#api.socket, { repository, manifest: tag }, undefined, AbortSignal.timeout(600_000))
    const created = await this.#create(spec, name)
    if (!created) throw new Error(`the container engine cannot find ${spec.Image} after pulling it`)
    return created
  }

  async #create(spec: Creation, name: string) {
    // Without root, Podman may have no control over the CPU, and then refuses to start a container with a share of it.
    const mayYield = process.getuid?.() === 0 || !(await buildFeatures(this.#api, soon())).isPodman
    return this.#api.find(Created, {
      method: "POST",
      path: "/containers/create",
      // No instance has a dot in its name.
      query: { name: `immunity-${this.#owner}.${name}` },
      signal: soon(),
      body: {
        ...spec,
        HostConfig: {
          ...spec.HostConfig,
          OomScoreAdj: firstVictimScore,
          ...(mayYield && cpuShareFor(this.#priority)),
        },
        Labels: { [ownerLabel]: this.#owner },
        Healthcheck: { Test: ["NONE"] },
      },
    })
  }
}
