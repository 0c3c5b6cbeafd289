import type { ComposeRoute, ContainerOptions } from "../core/model/compose/model.ts"
import type { ResolvedContainer } from "../core/model/compose/values.ts"
import type { Digest } from "../core/model/ids.ts"
import type { SessionSpec } from "../core/model/session.ts"
import type { Instant } from "../core/model/time.ts"
import type { ContainerSpec, DataLink } from "./containers.ts"

/** A release of Compose files on this server. */
export type GroupArtifact = {
  /** By service. */
  readonly images: Readonly<Record<string, Digest>>
  /** The read-only folder with the commit's files. */
  readonly tree: string
  /** See `Provenance.builtFor`. */
  readonly builtFor: readonly string[]
}

/** `routes` have no variables. `headers` are added to every response. */
export type FrontSettings = { readonly routes: readonly ComposeRoute[]; readonly headers: readonly string[] }

export type MemberMount = { readonly target: string; readonly isReadOnly?: boolean | undefined } & (
  | { readonly kind: "path"; readonly source: string }
  /** A volume of the group, which the engine fills from the image. */
  | { readonly kind: "volume"; readonly name: string }
  | { readonly kind: "tmpfs"; readonly options?: string | undefined }
)

/** What all containers of a group have in common. */
export type GroupPlace = {
  readonly about: ContainerSpec["about"]
  /** The group's own network, in which its containers have their Compose names. */
  readonly network: string
  /** The network of the region's services. */
  readonly services?: string | undefined
  /** It belongs to a throwaway environment, and can reach neither this machine nor any other unless it `hasNetwork`. */
  readonly isIsolated?: boolean | undefined
  readonly hasNetwork?: boolean | undefined
}

export type MemberSpec = Pick<
  ResolvedContainer,
  "entrypoint" | "command" | "user" | "workingFolder" | "hostname" | "env"
> & {
  readonly container: string
  readonly image: Digest
  readonly aliases: readonly string[]
  readonly options: ContainerOptions
  readonly mounts: readonly MemberMount[]
  readonly links: readonly DataLink[]
  /** The one port of the group that the router can reach. */
  readonly published?: number | undefined
  readonly session?: SessionSpec | undefined
}

/** The port of the container that leads requests to the others. */
export const frontPort = 8_080

/** The engine will not start this container as it is, for example because its command does not exist. */
export class StartRefused extends Error {}

/** What groups need of an engine besides `Containers`, which also controls their containers. Each call is safe to repeat. */
export interface GroupEngine {
  /** Throws, with the fix, unless this engine can run groups. */
  requireSupport(signal: AbortSignal): Promise<void>
  createNetwork(group: GroupPlace, signal: AbortSignal): Promise<void>
  create(group: GroupPlace, member: MemberSpec, signal: AbortSignal): Promise<void>
  /** The settings with which any image runs Immunity's own proxy. Its files are written into `folder`. */
  front(
    settings: FrontSettings,
    folder: string,
  ): Promise<Pick<MemberSpec, "entrypoint" | "command" | "user" | "env" | "mounts" | "options">>
  /** Throws `StartRefused` unless a later attempt may succeed. */
  start(container: string, signal: AbortSignal): Promise<void>
  /** Lets a container of another group call this network's containers by name. */
  connect(network: string, container: string, signal: AbortSignal): Promise<void>
  /** Writes the output since a time, as it comes, until the container ends. */
  output(
    container: string,
    since: Instant,
    write: (chunk: Uint8Array) => void,
    signal: AbortSignal,
  ): Promise<void>
  /** Removes the containers, volumes and network of a group, or of all groups of this agent. */
  remove(instance: string | undefined, signal: AbortSignal): Promise<void>
}
