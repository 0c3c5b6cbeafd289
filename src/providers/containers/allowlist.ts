import { Type } from "typebox"
import { Value } from "typebox/value"
import { releaseSuffixPattern } from "../../core/model/configuration.ts"
import { firstVictimScore } from "../../lib/first-victim.ts"
import { type ContainerSpec, containerUid } from "../../ports/containers.ts"
import type { JobPriority } from "../../ports/sandbox.ts"
import { SessionFields } from "../../ports/session-schemas.ts"
import { cpuShareFor } from "./cpu-share.ts"
import { randomPort } from "./published-port.ts"

const MiB = 1024 ** 2
const plain = (maxLength: number) => Type.String({ maxLength, pattern: "^[^\\u0000]*$" })
const name = (maxLength: number) => Type.String({ maxLength, pattern: "^[a-z0-9][a-z0-9_.-]*$" })
/** Variables for the dynamic loader are excluded: they would change the program that was built and tested. */
const variables = (maxLength: number) =>
  Type.Record(Type.String({ pattern: "^(?!LD_)[A-Za-z_][A-Za-z0-9_]{0,200}$" }), plain(maxLength), {
    additionalProperties: false,
  })

const mountPoint = Type.String({ maxLength: 1_000, pattern: "^(/(?!\\.{1,2}(/|$))[^/:,\\u0000-\\u001f]+)+$" })

/** The allowlist. A spec with any other field is rejected. */
const SpecSchema = Type.Object(
  {
    name: Type.String({ pattern: "^immunity-[0-9a-f]{12}-[a-z0-9][a-z0-9-]{0,150}$" }),
    image: Type.String({ pattern: "^sha256:[0-9a-f]{64}$" }),
    command: Type.Array(plain(20_000), { minItems: 1, maxItems: 100 }),
    env: variables(20_000),
    secretEnv: Type.Optional(variables(40_000)),
    port: Type.Integer({ minimum: 1, maximum: 65_535 }),
    metricsPort: Type.Optional(Type.Integer({ minimum: 1_024, maximum: 65_535 })),
    memory: Type.Integer({ minimum: 16 * MiB, maximum: 1_024 * 1_024 * MiB }),
    cpus: Type.Number({ minimum: 0.01, maximum: 1_024 }),
    // The digest of the configuration; the agent alone chooses its path and mount point.
    configuration: Type.Optional(Type.String({ pattern: "^sha256:[0-9a-f]{64}$" })),
    // An application, a region and a name below the agent's data folder; the mount point is a plain absolute
    // path.
    data: Type.Optional(
      Type.Array(
        Type.Object(
          {
            kept: Type.String({
              maxLength: 500,
              pattern: "^[a-z0-9][a-z0-9_.-]*/[a-z0-9][a-z0-9_.-]*/(?!\\.{1,2}$)[A-Za-z0-9._-]+$",
            }),
            at: mountPoint,
          },
          { additionalProperties: false },
        ),
        { maxItems: 40 },
      ),
    ),
    ordinary: Type.Optional(
      Type.Object(
        {
          user: Type.String({ pattern: "^[\\w.-]{1,64}(:[\\w.-]{1,64})?$" }),
          isRoot: Type.Boolean(),
          scratch: Type.Array(mountPoint, { maxItems: 60 }),
          caches: Type.Array(mountPoint, { maxItems: 10 }),
          layer: Type.Optional(
            Type.Object(
              {
                links: Type.Array(
                  Type.Object({ at: mountPoint, to: mountPoint }, { additionalProperties: false }),
                  { maxItems: 20 },
                ),
              },
              { additionalProperties: false },
            ),
          ),
        },
        { additionalProperties: false },
      ),
    ),
    network: Type.Optional(Type.String({ pattern: "^immunity-[0-9a-f]{12}(\\.[a-z][a-z0-9-]*){2}$" })),
    session: Type.Optional(SessionFields),
    about: Type.Object(
      {
        app: name(40),
        region: name(60),
        release: Type.String({ pattern: `^[0-9a-f]{7,64}${releaseSuffixPattern}$` }),
        instance: name(151),
        epoch: Type.Integer({ minimum: 0 }),
      },
      { additionalProperties: false },
    ),
  },
  { additionalProperties: false },
)

/** Why a spec is rejected, with its first field that is not allowed; undefined when it is valid. */
export function refusalOf(spec: unknown): string | undefined {
  if (Value.Check(SpecSchema, spec))
    return spec.ordinary || spec.port >= 1_024
      ? undefined
      : "the container spec has a field or value that is not allowed: /port must be >= 1024"
  const [first] = Value.Errors(SpecSchema, spec)
  return `the container spec has a field or value that is not allowed: ${first ? `${first.instancePath || "/"} ${first.message}` : "malformed"}`
}

/** The writable folder of every instance: in memory, removed with it, and without executable files. */
const scratch = "rw,noexec,nosuid,nodev,size=67108864,mode=1777"
/** Engines mount these over a read-only root, larger and writable for all; no instance needs them. */
const closed = "rw,noexec,nosuid,nodev,size=65536,mode=755"
/** Counts towards the container's memory limit. */
const cache = "rw,nosuid,nodev,size=268435456,mode=1777"

/** Containers that share a user still have separate processes and files. */
export const userOf = ({ ordinary }: ContainerSpec): string =>
  ordinary?.user ?? `${containerUid}:${containerUid}`

/** Threads count too, and Apache and Tomcat start several hundred by default. */
export const pidsLimitOf = ({ ordinary }: ContainerSpec): number => (ordinary ? 1_024 : 256)

/** A subset of Docker's defaults. A program whose file has NET_BIND_SERVICE cannot even start without it. */
export const capabilitiesOf = ({ ordinary }: ContainerSpec): readonly string[] => [
  ...(ordinary ? ["NET_BIND_SERVICE"] : []),
  ...(ordinary?.isRoot ? ["CHOWN", "DAC_OVERRIDE", "FOWNER", "KILL", "SETGID", "SETUID"] : []),
]

function tmpfsOf({ ordinary, data = [] }: ContainerSpec): Readonly<Record<string, string>> {
  const mounted = [...(ordinary?.scratch ?? []), ...data.map(({ at }) => at)]
  const usual = Object.entries({ "/tmp": scratch, "/run": closed, "/var/tmp": closed })
  return Object.fromEntries([
    ...usual.filter(([path]) => !ordinary || !(ordinary.layer || mounted.includes(path))),
    ...(ordinary?.caches ?? []).map((path) => [path, cache]),
  ])
}

/** The ports at which a container is reached, in the engine's notation. */
export const portsOf = ({ port, metricsPort }: ContainerSpec): readonly string[] =>
  [port, metricsPort].filter((one) => one !== undefined).map((one) => `${one}/tcp`)

/** The port for metrics follows the application's. */
function publishedOf(spec: ContainerSpec, host: string) {
  const first = randomPort()
  return Object.fromEntries(
    portsOf(spec).map((port, i) => [port, [{ HostIp: host, HostPort: String(first + i) }]]),
  )
}

/** A folder of the agent that is mounted into a container. */
export type BindMount = { readonly source: string; readonly at: string; readonly writable: boolean }

/** A container whose network another one shares. Podman does not pass on its /etc/hosts, so that is mounted. */
export type SharedNetwork = { readonly id: string; readonly hosts: BindMount }

/** With SELinux, Z allows access for this container alone, and z for all containers with the mount. */
export const bindOf = ({ source, at, writable }: BindMount): string =>
  `${source}:${at}:${writable ? "rw,z" : "ro,Z"}`

/**
 * The engine's form of a validated spec. `shown`: the only mounts; `image`: the engine's name of the image;
 * `networkOf`: a container whose network it shares, without publishing a port.
 */
export const bodyOf = (
  spec: ContainerSpec,
  host: string,
  mark: Readonly<Record<string, string>>,
  shown: readonly BindMount[] = [],
  image: string = spec.image,
  {
    init = false,
    networkOf,
    priority,
  }: {
    readonly init?: boolean
    readonly networkOf?: string | undefined
    readonly priority?: JobPriority | undefined
  } = {},
): unknown => ({
  Image: image,
  // Podman before 5.5.1 ignores an empty entrypoint and uses the image's.
  Entrypoint: spec.command.slice(0, 1),
  Cmd: spec.command.slice(1),
  Env: Object.entries({ ...spec.env, ...spec.secretEnv }).map(([name, value]) => `${name}=${value}`),
  User: userOf(spec),
  ...(spec.ordinary && { Volumes: Object.fromEntries(spec.ordinary.scratch.map((path) => [path, {}])) }),
  ...(spec.session?.stdin && { OpenStdin: true, StdinOnce: true, AttachStdin: true }),
  ...(spec.session?.terminal && { Tty: true }),
  Labels: {
    ...Object.fromEntries(
      Object.entries(spec.about).map(([name, value]) => [`immunity.${name}`, String(value)]),
    ),
    "immunity.digest": spec.image,
    ...mark,
  },
  ...(!networkOf && { ExposedPorts: Object.fromEntries(portsOf(spec).map((port) => [port, {}])) }),
  Healthcheck: { Test: ["NONE"] },
  HostConfig: {
    ReadonlyRootfs: !spec.ordinary?.layer,
    ...(shown.length === 0 ? {} : { Binds: shown.map(bindOf) }),
    Tmpfs: tmpfsOf(spec),
    CapDrop: ["ALL"],
    ...(spec.ordinary && {
      CapAdd: capabilitiesOf(spec),
      ...(!networkOf && { Sysctls: { "net.ipv4.ip_unprivileged_port_start": "0" } }),
    }),
    SecurityOpt: ["no-new-privileges"],
    Privileged: false,
    PidsLimit: pidsLimitOf(spec),
    Memory: spec.memory,
    MemorySwap: spec.memory,
    // Only the containers of a throwaway environment share a network.
    ...(networkOf && { OomScoreAdj: firstVictimScore }),
    ...cpuShareFor(priority),
    NanoCpus: Math.round(spec.cpus * 1e9),
    ...(spec.network && { NetworkMode: spec.network }),
    ...(networkOf ? { NetworkMode: `container:${networkOf}` } : { PortBindings: publishedOf(spec, host) }),
    RestartPolicy: { Name: "no" },
    ...(init && { Init: true }),
    LogConfig: spec.session ? { Type: "none" } : { Type: "json-file", Config: { "max-size": "10m" } },
  },
})
