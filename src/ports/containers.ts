import type { Readable } from "node:stream"
import type { CommitId, Digest } from "../core/model/ids.ts"
import type { Origin } from "../core/model/origin.ts"
import type { SessionSpec } from "../core/model/session.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { Difference } from "../core/state/events.ts"
import type { TaskStreams } from "./compute.ts"
import type { JobPriority } from "./sandbox.ts"

/** The folder with the configuration, as the container sees it. */
export const configMountPath = "/run/immunity"

/** The user id inside containers, which exists on no host. */
export const containerUid = 60_600

/** The port on which an instance listens inside its container. */
export const portInside = 8_080

/** A folder that outlives the container: `kept` is relative to the agent's data folders, `at` is inside. */
export type DataVolume = { readonly kept: string; readonly at: string }

/** The differences of a container whose image runs as its Dockerfile says. */
export type OrdinaryContainer = {
  readonly user: string
  /** Root gets the few capabilities with which an entrypoint prepares files and switches to another user. */
  readonly isRoot: boolean
  /** Folders that start as private copies on disk, with the image's owners and modes. */
  readonly scratch: readonly string[]
  /** Folders that start empty, in memory, and writable for all. */
  readonly caches: readonly string[]
  /** Present if the root file system is writable. */
  readonly layer?: { readonly links: readonly DataLink[] } | undefined
}

/** A symbolic link that replaces a file of the image, and leads into a data folder. */
export type DataLink = { readonly at: string; readonly to: string }

/** An entry of the engine's list of changes, which includes the folders above each change. */
export type FileChange = Pick<Difference, "path" | "what">

/** `other`: a socket, a pipe or a device. */
export type FileFacts = {
  readonly kind: "folder" | "link" | "file" | "sqlite" | "other"
  readonly bytes: number
  readonly modifiedAt: Instant
}

/** The files of a container, which may have ended. */
export type ContainerFiles = {
  /** Takes seconds with a large image. */
  readonly changes: () => Promise<readonly FileChange[]>
  readonly factsOf: (path: string) => Promise<FileFacts | undefined>
  /**
   * Copies a file into the folder `into`, or the content of a folder. Returns the bytes that were read, and throws
   * when they exceed `maxBytes`.
   */
  readonly copy: (path: string, into: string, maxBytes: number) => Promise<number>
}

/** Every option that a container can have. Other mounts, privileges and networks are left out on purpose. */
export type ContainerSpec = {
  readonly name: string
  /** By digest only, because a name could mean another image tomorrow. */
  readonly image: Digest
  readonly command: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** Further variables, which only the engine stores. */
  readonly secretEnv?: Readonly<Record<string, string>> | undefined
  /** The port inside; published at one address of the machine, on a port that the engine chooses. */
  readonly port: number
  /** The metrics port, published one above `port`. Absent in specs from earlier versions. */
  readonly metricsPort?: number | undefined
  /** Bytes; there is always a limit. */
  readonly memory: number
  /** The number of processors; there is always a limit. */
  readonly cpus: number
  /**
   * The digest of its configuration. Only the container's own directory can be mounted, read-only at
   * `configMountPath`.
   */
  readonly configuration?: Digest | undefined
  /** Writable folders, all below the agent's own data folder; everything else is read-only. */
  readonly data?: readonly DataVolume[] | undefined
  /** Absent: it runs as `containerUid`, with a small /tmp. */
  readonly ordinary?: OrdinaryContainer | undefined
  /** The network of its region's services, instead of the engine's default one. */
  readonly network?: string | undefined
  /** A one-off command, whose output the engine must not log. */
  readonly session?: SessionSpec | undefined
  /** Informational labels; no decision uses them. */
  readonly about: {
    readonly app: string
    readonly region: string
    readonly release: string
    readonly instance: string
    /** The epoch of the control plane that requested the container. */
    readonly epoch: number
  }
}

export type Container = {
  readonly id: string
  readonly name: string
  readonly image: Digest
  readonly state: "created" | "running" | "ended"
  readonly startedAt: Instant
  readonly pid: number | undefined
  readonly address: string | undefined
  /** The IP address at which other containers reach it; absent with rootless Podman. */
  readonly innerHost?: string | undefined
  readonly exitCode: number | undefined
  readonly outOfMemory: boolean
  /** The external cause of its exit, if there was one. `command` includes this agent's own requests. */
  readonly endedBy?: "engine" | "reboot" | "command" | undefined
  readonly memoryLimit: number | undefined
}

/** Another program took the port of a container; a newly created container gets another port. */
export class PortTaken extends Error {}

export type RunningExec = {
  readonly ended: Promise<ExecResult>
  /** Kills the command and its children, if they run on this machine and the agent may. Never rejects. */
  readonly kill: () => Promise<void>
}

/** Whose cache a build replaces. */
export type CacheOwner = {
  /** `APP`, or `APP.SERVICE`. */
  readonly name: string
  /** The image itself becomes part of the cache, so that the first release finds the layers of `init`'s trial. */
  readonly keepsImage?: boolean | undefined
}

export type ImageSpec = {
  /** A folder with a Dockerfile. */
  readonly context: string
  /** The Dockerfile's path in that folder, if it has another name. */
  readonly dockerfile?: string | undefined
  /** The stage that becomes the image; absent: the last one. */
  readonly target?: string | undefined
  /** Pull the base images again, or fail, and use no cached layer. */
  readonly fresh?: boolean | undefined
  /** The job of the latest fresh build. No `RUN` is taken from a cache that is older. */
  readonly cacheSince?: string | undefined
  /** Called with each instruction as it begins. */
  readonly onStep?: ((step: string) => void) | undefined
  readonly cache?: CacheOwner | undefined
  /** Absent for a base image, which belongs to no commit. */
  readonly commit: CommitId | undefined
  readonly origin?: Origin | undefined
  /** It gets no labels of its commit, so a build from the cache gives the same image again. */
  readonly isUnlabelled?: boolean | undefined
  readonly network: "none" | "allowed"
  readonly priority?: JobPriority | undefined
  /** The login for a base image's repository, which is given with its host. */
  readonly loginFor?: ((repository: string) => Promise<RegistryLogin | undefined>) | undefined
}

export type Image = {
  readonly id: Digest
  readonly bytes: number
  /** Folders that the image declares as volumes. */
  readonly volumes: readonly string[]
  /** The folder in which its commands start. */
  readonly workingFolder: string
  readonly labels: Readonly<Record<string, string>>
}

export type ImageHealthCheck = {
  readonly command: readonly string[]
  readonly every: Duration
  readonly timeout: Duration
  /** Failures in a row after which the container is unhealthy. */
  readonly retries: number
}

/** The instructions of a Dockerfile that concern containers. */
export type ImageSettings = Pick<Image, "volumes" | "workingFolder"> & {
  readonly entrypoint: readonly string[]
  readonly cmd: readonly string[]
  readonly user: string
  readonly env: Readonly<Record<string, string>>
  /** The exposed TCP ports. */
  readonly ports: readonly number[]
  readonly healthCheck: ImageHealthCheck | undefined
}

export type PathKind = "folder" | "link" | "program" | "file"

/** `kindOf` and `read` resolve with undefined for a path that the image lacks. */
export type ImageContents = {
  readonly settings: ImageSettings
  readonly kindOf: (path: string) => Promise<PathKind | undefined>
  readonly read: (path: string) => Promise<string | undefined>
  /** The names of the first few hundred files at any depth of a folder. */
  readonly namesIn: (folder: string) => Promise<readonly string[]>
  readonly copy: ContainerFiles["copy"]
}

/** `output`: the end of stdout and stderr. */
export type ExecResult = { readonly code: number; readonly output: string }

/** An image in a registry, named by the digest of its manifest, never by a tag. */
export type RegistryCopy = { readonly repository: string; readonly manifest: Digest }

export type RegistryLogin = { readonly username: string; readonly password: string }

/**
 * A container engine with few operations, limited to containers that carry this agent's label. Its state of a
 * container is not health: only a probe can tell whether an instance serves.
 */
export interface Containers {
  /** The engine's name and version. If none responds, throws an error that lists the locations tried. */
  version(signal: AbortSignal): Promise<string>
  /**
   * Creates a stopped container and returns its ID. Throws if the spec is not allowed, the image is missing,
   * the name is taken, or the engine cannot access the agent's data directories.
   */
  create(spec: ContainerSpec, signal: AbortSignal): Promise<string>
  /** Call it before `start`, so that no output is lost. Like `start`, it can throw `PortTaken`. */
  attach(id: string, session: SessionSpec, signal: AbortSignal): Promise<TaskStreams>
  /** Throws `PortTaken` when the container's port is in use. */
  start(id: string, signal: AbortSignal): Promise<void>
  /** Stops the container and kills it after `grace`. Succeeds if it has already exited. */
  stop(id: string, grace: Duration, signal: AbortSignal): Promise<void>
  /** A container that is gone already is no error. */
  remove(id: string, signal: AbortSignal): Promise<void>
  /**
   * Undefined when there is no such container. Throws when the name belongs to a container that is not ours.
   */
  find(name: string, signal: AbortSignal): Promise<Container | undefined>
  list(signal: AbortSignal): Promise<readonly Container[]>
  /** Why the last list could not reach the engine. One that is only slow is no problem. */
  problem(): string | undefined
  /** A number that changes when any container does; undefined if the engine does not report that. */
  changes(): number | undefined
  /** Drift from the spec and the image; entries that start with a slash are paths. */
  differences(id: string, spec: ContainerSpec, signal: AbortSignal): Promise<readonly Difference[]>
  files(id: string, signal: AbortSignal): Promise<ContainerFiles>
  /** Writes the output from its beginning, as it comes, until the container ends. */
  output(id: string, write: (chunk: Uint8Array) => void, signal: AbortSignal): Promise<void>
  /** Undefined when there is no image with this digest. */
  image(digest: Digest, signal: AbortSignal): Promise<Image | undefined>
  /**
   * Copies a folder of an image to `into`, whose parent must exist; false when the image has no such folder.
   */
  copyOut(digest: Digest, folder: string, into: string, signal: AbortSignal): Promise<boolean>
  /** Lets `use` read an image without running it. */
  examine<T>(digest: Digest, use: (image: ImageContents) => Promise<T>, signal: AbortSignal): Promise<T>
  /** Starts a command in a running container, as its user. */
  exec(id: string, command: readonly string[]): Promise<RunningExec>
  /** Throws, also midway, if the engine's disk is nearly full. */
  build(spec: ImageSpec, log: (chunk: Uint8Array) => void, signal: AbortSignal): Promise<Digest>
  /** Removes the build cache of an application, unless a build is running. */
  forgetCache(app: string, signal: AbortSignal): Promise<void>
  /** Removes the build cache of all applications if the disk is short of space, and then returns a sentence about that. */
  makeRoom(signal: AbortSignal): Promise<string | undefined>
  /** Keeps the image that a name means, and returns its digest. It is pulled if it is missing, or if `fresh` is set. */
  adopt(
    reference: string,
    options: Pick<ImageSpec, "fresh" | "loginFor">,
    signal: AbortSignal,
  ): Promise<Digest>
  /** Tells with a single request which images have our tag. One without it may still exist. */
  tagged(signal: AbortSignal): Promise<(digest: Digest) => boolean>
  /** A number that changes when any image is removed; undefined if the engine does not report that. */
  imageRemovals(): number | undefined
  /** The image that a name in a Dockerfile means on this server now; undefined when there is none. */
  meaning(reference: string, signal: AbortSignal): Promise<Digest | undefined>
  /** An image with all its layers, as the engine's tar. Throws when the image is missing. */
  save(digest: Digest, signal: AbortSignal): Promise<Readable>
  /**
   * Loads an image from a tar; throws when the engine has no image of this digest afterwards. The caller must
   * know that the tar holds nothing else.
   */
  load(digest: Digest, tar: Readable, signal: AbortSignal): Promise<void>
  /** Pushes an image to a registry and returns its address there. Throws with the registry's own message. */
  push(
    digest: Digest,
    repository: string,
    login: RegistryLogin | undefined,
    signal: AbortSignal,
  ): Promise<RegistryCopy>
  /** Pulls an image that was built elsewhere, and returns its digest here. */
  take(from: RegistryCopy, login: RegistryLogin | undefined, signal: AbortSignal): Promise<Digest>
  /** Pulls an image by digest. Throws, and keeps nothing, when the result is not this image. */
  pull(
    digest: Digest,
    from: RegistryCopy,
    login: RegistryLogin | undefined,
    signal: AbortSignal,
  ): Promise<void>
  /**
   * Removes our tag from an image; the image goes with its last tag. False, and nothing changes, while a
   * container uses it or when it has no tag of ours.
   */
  removeImage(digest: Digest, signal: AbortSignal): Promise<boolean>
}

/** The part of an engine that concerns images: all that an agent needs whose instances are pods. */
export type Images = Pick<
  Containers,
  | "version"
  | "image"
  | "build"
  | "forgetCache"
  | "makeRoom"
  | "adopt"
  | "meaning"
  | "tagged"
  | "imageRemovals"
  | "save"
  | "load"
  | "push"
  | "take"
  | "pull"
  | "removeImage"
>
