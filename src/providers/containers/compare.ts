import type { Difference } from "../../core/state/events.ts"
import { ancestors } from "../../lib/file-trees.ts"
import type { ContainerSpec, FileChange } from "../../ports/containers.ts"
import { type BindMount, capabilitiesOf, pidsLimitOf, portsOf, userOf } from "./allowlist.ts"
import { digestOf, type Inspected } from "./api-schemas.ts"

const kinds: readonly Difference["what"][] = ["changed", "added", "removed"]
/** Paths that engines mount into every container, read-only ones included. */
const mounted =
  /^\/(\.dockerenv|dev|proc|sys|tmp|run|var\/run|var\/tmp|etc\/(hosts|hostname|resolv\.conf|mtab))(\/|$)/
/** Folders that engines report as changed because they contain a mount point. */
const above = new Set(["/", "/etc", "/var"])

/**
 * Differences between a container's files and its image, without the engine's own files and without `kept`:
 * data folders and the folders above them, which may be created for the mount.
 */
export function changedFiles(
  found: readonly { readonly Path: string; readonly Kind: number }[],
  kept: readonly string[] = [],
): readonly Difference[] {
  const forMounts = new Set(kept.flatMap(ancestors))
  const isKept = (path: string) => kept.some((folder) => path === folder || path.startsWith(`${folder}/`))
  const own = found.filter(({ Path }) => !mounted.test(Path) && !forMounts.has(Path) && !isKept(Path))
  const parents = new Set(own.flatMap(({ Path }) => ancestors(Path)))
  // Engines also report the parent folders of a change, which add nothing.
  return own.filter(({ Path }) => !above.has(Path) && !parents.has(Path)).map(changeOf)
}

export const changeOf = ({ Path, Kind }: { readonly Path: string; readonly Kind: number }): FileChange => ({
  path: Path,
  what: kinds[Kind] ?? "changed",
})

/**
 * Differences between a container's settings and its spec. `at`: the published address; `shown`: the expected
 * mounts; `image`: the engine's name of the image.
 */
export function changedSettings(
  found: Inspected,
  spec: ContainerSpec,
  at: string,
  shown: readonly BindMount[] = [],
  image: string = spec.image,
): readonly Difference[] {
  const { Config: config, HostConfig: host } = found
  const wrong: Difference[] = []
  const expect = (path: string, right: boolean, what: Difference["what"] = "changed") => {
    if (!right) wrong.push({ path, what })
  }
  expect("its image", digestOf(found.Image) === image)
  const command = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])]
  expect("its command", command.join(" ") === spec.command.join(" "))
  expect("its user", config.User === userOf(spec))
  const env = new Set(config.Env ?? [])
  for (const [name, value] of Object.entries(spec.env))
    expect(`environment ${name}`, env.has(`${name}=${value}`))
  expect("its memory limit", (host.Memory ?? 0) === spec.memory)
  expect("its process limit", (host.PidsLimit ?? 0) === pidsLimitOf(spec))
  expect("its CPU limit", Math.abs(cpusOf(found) - spec.cpus) < 0.01)
  expect("its root filesystem", host.ReadonlyRootfs === true || spec.ordinary?.layer !== undefined)
  const isGranted = (name: string): boolean => capabilitiesOf(spec).includes(name.replace(/^CAP_/, ""))
  expect("its privileges", host.Privileged !== true && (host.CapAdd ?? []).every(isGranted))
  expect("devices", (host.Devices ?? []).length === 0, "added")
  expect("its namespaces", ![host.NetworkMode, host.PidMode, host.IpcMode].some((mode) => mode === "host"))
  for (const mount of mountsOf(found, shown, spec.ordinary?.scratch))
    wrong.push({ path: `mount ${mount}`, what: "added" })
  for (const one of shown) expect(`mount ${one.at}`, (found.Mounts ?? []).some(isThe(one)), "removed")
  const ports = portsOf(spec).map((port) => `${at} ${port}`)
  for (const port of publishedBy(found)) expect(`port ${port}`, ports.includes(port), "added")
  return wrong
}

function cpusOf({ HostConfig: host }: Inspected): number {
  if (host.NanoCpus) return host.NanoCpus / 1e9
  return (host.CpuQuota ?? 0) / (host.CpuPeriod || 100_000)
}

type Mount = NonNullable<Inspected["Mounts"]>[number]

const isThe =
  ({ source, at, writable }: BindMount) =>
  ({ Source, Destination, RW }: Mount): boolean =>
    Source === source && Destination === at && RW === writable

function mountsOf(
  found: Inspected,
  shown: readonly BindMount[],
  scratch: readonly string[] = [],
): readonly string[] {
  const mounts = found.Mounts ?? []
  const volumes = mounts.filter(({ Type, Destination }) => Type === "volume" && scratch.includes(Destination))
  // Podman lists volumes among the binds too.
  const expected = [
    ...shown.map(({ source, at }) => `${source}:${at}:`),
    ...volumes.map(({ Name, Destination }) => `${Name}:${Destination}:`),
  ]
  return [
    ...(found.HostConfig.Binds ?? []).filter((bind) => !expected.some((start) => bind.startsWith(start))),
    ...mounts
      .filter((mount) => mount.Type !== "tmpfs" && !volumes.includes(mount))
      .filter((mount) => !shown.some((one) => isThe(one)(mount)))
      .map(({ Destination }) => Destination),
  ]
}

const publishedBy = (found: Inspected): readonly string[] =>
  Object.entries(found.HostConfig.PortBindings ?? {}).flatMap(([port, bindings]) =>
    (bindings ?? []).map(({ HostIp }) => `${HostIp} ${port}`),
  )
