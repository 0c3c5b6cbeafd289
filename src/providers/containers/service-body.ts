import type { ContainerOptions } from "../../core/model/compose/model.ts"
import type { BindMount } from "./allowlist.ts"
import { type ComposeSettings, composeBody } from "./compose-body.ts"

export type ServiceContainerSpec = {
  readonly image: string
  /** Absent: the image's. */
  readonly entrypoint?: readonly string[] | undefined
  readonly args?: readonly string[] | undefined
  readonly user?: string | undefined
  readonly stopSignal?: string | undefined
  readonly env?: Readonly<Record<string, string>> | undefined
  /** Replaces the five fields above. The container has Docker's default capabilities, as with Compose. */
  readonly compose?: { readonly settings: ComposeSettings; readonly options: ContainerOptions } | undefined
  readonly mounts: readonly BindMount[]
  /** The options of each folder in memory, by its path. */
  readonly tmpfs?: Readonly<Record<string, string>> | undefined
  /** Absent: it has only loopback. */
  readonly network?: { readonly name: string; readonly aliases: readonly string[] } | undefined
  /** `outside` is on the machine's loopback, which some engines open to its network segment (`loopback-ports.ts`). */
  readonly published?: { readonly inside: number; readonly outside: number } | undefined
}

type Body = ReturnType<typeof composeBody>

/** Parallel queries of PostgreSQL fail with the default of 64 MB. */
export const serviceShmSize: number = 256 * 1024 ** 2

/** The engine's request for a service's container. `isOwnImage`: it runs programs of this machine. */
export function serviceBody(
  spec: ServiceContainerSpec,
  network: string | undefined,
  isOwnImage: boolean,
): Body {
  const { compose, published } = spec
  const port = `${published?.inside}/tcp`
  // With a terminal, its log would have another format.
  const own = compose
    ? composeBody(compose.settings, { ...compose.options, tty: undefined })
    : declaredBody(spec, isOwnImage)
  return {
    ...own,
    Image: spec.image,
    ExposedPorts: published && { [port]: {} },
    NetworkingConfig: network && { EndpointsConfig: { [network]: { Aliases: spec.network?.aliases } } },
    HostConfig: {
      ...own.HostConfig,
      NetworkMode: network ?? "none",
      PortBindings: published && { [port]: [{ HostIp: "127.0.0.1", HostPort: String(published.outside) }] },
      Binds: spec.mounts.map(({ source, at, writable }) => `${source}:${at}:${writable ? "rw,z" : "ro"}`),
      Tmpfs: spec.tmpfs,
      ShmSize: compose?.options.shmSize ?? serviceShmSize,
    },
  }
}

function declaredBody(spec: ServiceContainerSpec, isOwnImage: boolean): Body {
  const { entrypoint, args = [], env = {} } = spec
  const command = [...(entrypoint?.slice(1) ?? []), ...args]
  return {
    Entrypoint: entrypoint?.slice(0, 1),
    Cmd: command.length > 0 ? command : undefined,
    User: spec.user,
    StopSignal: spec.stopSignal,
    // RabbitMQ and others keep their data under their host name.
    Hostname: spec.network?.aliases[0],
    Env: assignments(env),
    Healthcheck: { Test: ["NONE"] },
    HostConfig: {
      CapDrop: ["ALL"],
      CapAdd: ["CHOWN", "DAC_OVERRIDE", "FOWNER", "KILL", "NET_BIND_SERVICE", "SETGID", "SETUID"],
      SecurityOpt: ["no-new-privileges", ...(isOwnImage ? ["label=disable"] : [])],
      LogConfig: { Type: "json-file", Config: { "max-size": "10m" } },
    },
  }
}

export const assignments = (env: Readonly<Record<string, string>>): readonly string[] =>
  Object.entries(env).map((entry) => entry.join("="))

/** The request for a container that never starts. Creating it copies a folder of the image into an empty one. */
export const fillingBody = (image: string, { source, at }: Omit<BindMount, "writable">): Body => ({
  Image: image,
  Entrypoint: ["/none"],
  HostConfig: {
    NetworkMode: "none",
    Mounts: [
      {
        Type: "volume",
        Target: at,
        VolumeOptions: {
          DriverConfig: { Name: "local", Options: { type: "none", o: "bind", device: source } },
        },
      },
    ],
  },
})
