import type { AppName, InstanceId } from "./ids.ts"

/** An absolute path in a container that belongs in `run.data`. `service`: the container, in a group. */
export type LayerData = {
  readonly path: string
  readonly isFile: boolean
  readonly isDatabase: boolean
  readonly service?: string
}

/** Files that may be users', in the private layer of an instance. */
export type UnkeptFiles = {
  readonly app: AppName
  readonly instance: InstanceId
  /** The container, if the instance is a group. */
  readonly service?: string | undefined
  /** `isUnlinked`: `run.data` lists the file, but the application has replaced its link. */
  readonly paths: readonly (Pick<LayerData, "path" | "isFile"> & { readonly isUnlinked?: true })[]
  /** Present once the instance is removed. `folder` is on its server; `problem` says why the copy is incomplete. */
  readonly copy?: { readonly folder: string; readonly problem?: string | undefined } | undefined
}
