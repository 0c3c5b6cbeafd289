import { randomBytes } from "node:crypto"
import type { BindMount } from "./allowlist.ts"
import { Created, Listed } from "./api-schemas.ts"
import { ownerLabel } from "./docker.ts"
import { EngineApi } from "./engine-api.ts"
import { pullImage } from "./registry.ts"

export type SidecarSpec = {
  /** A digest, or a name with a tag, which is pulled if the engine lacks it. */
  readonly image: string
  readonly command: readonly string[]
  /** Absent: root. */
  readonly user?: string
  readonly mounts: readonly BindMount[]
  /** The address of its host name, also for the containers that share its network. */
  readonly ownAddress?: string
}

const hostname = "throwaway"
const soon = (): AbortSignal => AbortSignal.timeout(120_000)

/** Runs Immunity's own programs beside the containers of a throwaway environment. They have only loopback. */
export class Sidecars {
  readonly #api: EngineApi
  readonly #owner: string

  constructor(socket: string, owner: string) {
    this.#api = new EngineApi(socket)
    this.#owner = owner
  }

  /** Returns the container's ID. */
  async start(spec: SidecarSpec): Promise<string> {
    const { Id: id } = (await this.#create(spec)) ?? (await this.#pullAndCreate(spec))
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

  async #pullAndCreate(spec: SidecarSpec): Promise<{ readonly Id: string }> {
    const [repository = "", tag = ""] = spec.image.split(/:(?=[^/]*$)/)
    await pullImage(this.#api.socket, { repository, manifest: tag }, undefined, AbortSignal.timeout(600_000))
    const created = await this.#create(spec)
    if (!created) throw new Error(`the container engine cannot find ${spec.image} after pulling it`)
    return created
  }

  #create({ image, command, user = "0:0", mounts, ownAddress }: SidecarSpec) {
    return this.#api.find(Created, {
      method: "POST",
      path: "/containers/create",
      // No instance has a dot in its name.
      query: { name: `immunity-${this.#owner}.${randomBytes(4).toString("hex")}` },
      signal: soon(),
      body: {
        Image: image,
        Entrypoint: command.slice(0, 1),
        Cmd: command.slice(1),
        Env: ["NODE_OPTIONS=", "LD_PRELOAD="],
        User: user,
        Hostname: hostname,
        Labels: { [ownerLabel]: this.#owner },
        Healthcheck: { Test: ["NONE"] },
        HostConfig: {
          NetworkMode: "none",
          ...(ownAddress && { ExtraHosts: [`${hostname}:${ownAddress}`] }),
          Sysctls: { "net.ipv4.ip_unprivileged_port_start": "0" },
          Binds: mounts.map(({ source, at, writable }) => `${source}:${at}:${writable ? "rw" : "ro"}`),
          CapDrop: ["ALL"],
          CapAdd: ["DAC_OVERRIDE", "FOWNER"],
          // SELinux would otherwise require new labels on this machine's libraries.
          SecurityOpt: ["no-new-privileges", "label=disable"],
        },
      },
    })
  }
}
