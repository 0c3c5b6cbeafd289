// Decides how the container of a Compose service runs, and what a release would change about that.

import { posix } from "node:path"
import { canonicalJson } from "../../../core/model/canonical-json.ts"
import type { ComposeMount, ContainerOptions } from "../../../core/model/compose/model.ts"
import { type ResolvedContainer, resolveContainer, type StandIn } from "../../../core/model/compose/values.ts"
import type { Digest, ReleaseId } from "../../../core/model/ids.ts"
import {
  initFolder,
  namesOf,
  type ServiceDefinition,
  type ServiceInputs,
} from "../../../core/model/services.ts"
import { plainValues } from "../../../core/state/configuration-payload.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { engineOf } from "../../engines/index.ts"
import type { Login, OfficialImage, Start } from "../../engines/official-image.ts"

type Variables = Readonly<Record<string, string>>

/** A container with its templates filled in. */
export type ContainerSettings = Omit<ResolvedContainer, "unset"> & {
  /** The first is its name in the Compose file. */
  readonly names: readonly string[]
  readonly mounts: readonly ComposeMount[]
  readonly options: ContainerOptions
}

/** What the latest release that the agent was told of asks for. `problem`: why its templates cannot be filled in. */
export type WantedContainer = {
  readonly release: ReleaseId
  readonly digest: Digest
  readonly takenNames: readonly string[]
} & ({ readonly settings: ContainerSettings } | { readonly problem: string })

/** The settings in effect for one storage. */
export type AppliedContainer = ContainerSettings & {
  readonly release: ReleaseId
  /** Names the folder with its mounted files. */
  readonly filesId: string
  /** A hash of each mount from the commit, by its target. */
  readonly committed: Variables
  /** Absent for an image without an engine. */
  readonly login?: Login | undefined
}

export const officialImageOf = (definition: Pick<ServiceDefinition, "engine">): OfficialImage | undefined =>
  engineOf(definition)?.officialImage

/** `password` takes the place of one that the image would choose at random. Throws if a required value is missing. */
export function settingsFrom(
  definition: ServiceDefinition,
  { container, env, configuration }: Omit<ServiceInputs, "takenNames">,
  password: string,
  standIn?: StandIn,
): ContainerSettings & { readonly secrets: readonly string[] } {
  const values = plainValues(configuration)
  const { unset: _, ...resolved } = resolveContainer(container, { ...env, ...values }, standIn)
  const texts = [
    resolved.env,
    resolved.files,
    resolved.command,
    resolved.entrypoint,
    resolved.healthCommand,
  ].flatMap((part) => Object.values(part ?? {}))
  return {
    ...resolved,
    env: officialImageOf(definition)?.withKnownPassword?.(resolved.env, password) ?? resolved.env,
    names: namesOf({ name: container.name, container }),
    mounts: container.mounts,
    options: container.options,
    secrets: Object.entries(values).flatMap(([key, value]) =>
      configuration?.secrets?.includes(key) && texts.some((text) => text.includes(value)) ? value : [],
    ),
  }
}

/** `imageEnv`: the variables that the image sets. `committedAt` reads a file that is mounted from the commit. */
export function startOf(
  settings: ContainerSettings,
  imageEnv: Variables,
  committedAt: Start["fileAt"],
): Start {
  const fileAt: Start["fileAt"] = (path) => settings.files[path] ?? committedAt(path)
  const given = { ...imageEnv, ...settings.env }
  const fromFiles = Object.entries(given).flatMap(([name, path]) => {
    const content = name.endsWith("_FILE") ? fileAt(path) : undefined
    return content === undefined ? [] : [[name.slice(0, -"_FILE".length), content.replace(/\n+$/, "")]]
  })
  const words = [...(settings.entrypoint ?? []), ...(settings.command ?? [])]
  return { env: { ...given, ...Object.fromEntries(fromFiles) }, words, fileAt }
}

/**
 * The folders of a container that its storage keeps. One that lies in a volume of the image gets no mount of its own:
 * PostgreSQL 18 has moved its volume up, and refuses a mount at the former place.
 */
export function keptFolders(ofImage: readonly string[], wanted: readonly string[]): readonly string[] {
  const [own, others] = [ofImage, wanted].map((paths) => paths.map((path) => posix.resolve("/", path)))
  const all = [...new Set([...(own ?? []), ...(others ?? [])])]
  return all
    .filter((path) => own?.includes(path) || !all.some((other) => other !== path && isWithin(path, [other])))
    .sort()
}

export const tmpfsOf = ({ mounts }: Pick<ContainerSettings, "mounts">): Variables =>
  Object.fromEntries(mounts.flatMap((one) => (one.kind === "tmpfs" ? [[one.target, one.options ?? ""]] : [])))

export const isInitScript = ({ target }: Pick<ComposeMount, "target">): boolean =>
  isWithin(target, [initFolder])

/**
 * What a restart with `next` would change, without any value. A database ignores its init scripts once it has data, and
 * the variables that are meant for the application.
 */
export function changedSettings(
  present: AppliedContainer,
  next: Omit<AppliedContainer, "filesId">,
  image: OfficialImage | undefined,
): readonly string[] {
  const differing = (a: Variables, b: Variables): readonly string[] =>
    Object.keys({ ...a, ...b }).filter((key) => a[key] !== b[key])
  const isRead = (name: string): boolean =>
    !image ||
    image.variables.test(name) ||
    name === "TZ" ||
    (next.command ?? []).some((word) => word.includes(name))
  const parts = ["entrypoint", "command", "user", "workingFolder", "hostname", "options"] as const
  const titles = { workingFolder: "working folder", options: "limits or options" } as Variables
  return [
    ...differing(present.env, next.env).filter(isRead),
    ...differing({ ...present.files, ...present.committed }, { ...next.files, ...next.committed }).filter(
      (target) => !(image && isInitScript({ target })),
    ),
    ...parts
      .filter((part) => canonicalJson([present[part] ?? null]) !== canonicalJson([next[part] ?? null]))
      .map((part) => `its ${titles[part] ?? part}`),
  ]
}

/** An image creates its accounts and its database only in empty storage. */
export function loginChange(
  present: Login | undefined,
  next: Login | undefined,
): "names" | "passwords" | undefined {
  const differs = (part: (login: Login | undefined) => readonly (string | undefined)[]): boolean =>
    JSON.stringify(part(present)) !== JSON.stringify(part(next))
  if (differs((login) => [login?.user, login?.database, login?.account?.user])) return "names"
  return differs((login) => [login?.password, login?.account?.password]) ? "passwords" : undefined
}

/** The release that still serves may use a former name, so that stays until another service takes it. */
export const namesAfter = (
  present: readonly string[],
  next: readonly string[],
  taken: readonly string[],
): readonly string[] => [...new Set([...next, ...present.filter((name) => !taken.includes(name))])]
