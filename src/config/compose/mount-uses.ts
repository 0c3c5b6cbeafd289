// Reads which places each container mounts. mounts.ts decides what becomes of them.

import { posix } from "node:path"
import { type ComposeMount, containerFolder } from "../../core/model/compose/model.ts"
import { isReplacedByCertificate } from "./certificates.ts"
import type { Found } from "./commit.ts"
import { bytesIn, defined, fixedAt, fixedIn, optional, pathVariables } from "./fields.ts"
import { leavesProject, maxPathLength, resolvePath } from "./paths.ts"
import { definitionOf, type Member, type Product } from "./product.ts"
import { mountParts } from "./short-forms.ts"
import { at, itemsOf, type Tree, wrong } from "./yaml-tree.ts"

export type Use = {
  readonly member: Member
  readonly tree: Tree
  readonly target: string
  readonly isReadOnly: boolean
  /** Equal for all containers that see the same files: `volumes/NAME`, `mounts/PATH`, `host/PATH` or `containers/…`. */
  readonly place: string
  /** What a bind mount finds in the commit. */
  readonly found?: Found | undefined
  /** What immunity.yaml says about the target. */
  readonly declared?: "data" | "file" | "writable" | undefined
}

/** The part of `inner` below `outer` with its leading slash, "" for the same path, or undefined for any other. */
export const restOf = (inner: string, outer: string): string | undefined =>
  `${inner}/`.startsWith(`${outer}/`) ? inner.slice(outer.length) : undefined

export const bindPlace = (path: string): string => posix.join("mounts", path)

const harmless = /^\/(etc\/(localtime|timezone)|usr\/share\/zoneinfo(\/.*)?)$/
const engineSocket = /(docker|podman|containerd)\.sock$|docker_engine$/

export function usesOf(product: Product, member: Member): readonly Use[] {
  const written = itemsOf(at(member.tree, "volumes")).flatMap(
    (item) => product.report.attempt(() => useOf(product, member, item)) ?? [],
  )
  const isCommitted = ({ found }: Use): boolean => found?.kind === "file" || found?.kind === "folder"
  const kept = written.filter((use) => !isReplacedByCertificate(member, use.target, isCommitted(use)))
  for (const { tree } of written.filter((use) => !kept.includes(use)))
    product.report.ignore(tree, "the router has the public certificates, so the container gets a private one")
  const uses = new Map(kept.map((use) => [use.target, use]))
  const { data = [], writable = [] } = member.declared
  const declarations = [
    ...data.map((one) =>
      typeof one === "string" ? ([one, "data"] as const) : ([one.file, "file"] as const),
    ),
    ...writable.map((one) => [one, "writable"] as const),
  ]
  for (const [path, declared] of declarations.toSorted(([a], [b]) => a.length - b.length)) {
    const target = posix.resolve(path)
    const [outer] = [...uses.values()]
      .filter((use) => restOf(target, use.target) !== undefined)
      .sort((a, b) => b.target.length - a.target.length)
    const rest = outer ? target.slice(outer.target.length) : ""
    if (outer?.declared && rest === "")
      product.report.errors.add(
        `compose.services.${member.name} lists ${target} twice; keep it under either data or writable`,
      )
    uses.set(
      target,
      outer
        ? {
            ...outer,
            target,
            declared,
            place: outer.place + rest,
            found: outer.found && rest ? product.commit.find(outer.found.path + rest) : outer.found,
          }
        : {
            member,
            tree: member.tree,
            target,
            isReadOnly: false,
            place: containerFolder(member.name, target),
            declared,
          },
    )
  }
  return [...uses.values()]
}

function useOf(product: Product, member: Member, tree: Tree): Use | undefined {
  const long = tree.kind === "mapping" ? tree : undefined
  for (const part of long
    ? ["type", "source", "target", "read_only"].flatMap((key) => at(long, key) ?? [])
    : [tree])
    fixedIn(part, pathVariables)
  const [type, source, path, isReadOnly] = mountParts(tree)
  if (type === "tmpfs") return undefined
  const subpath = posix.normalize(fixedAt(long, "volume", "subpath") ?? ".")
  if (`${source}${subpath}`.length > maxPathLength)
    wrong(tree, `use a path of at most ${maxPathLength} characters`)
  if (type !== "volume" && type !== "bind") wrong(tree, "use the type volume, bind or tmpfs")
  const use = { member, tree, target: targetIn(tree, path), isReadOnly }
  if (source === undefined) return { ...use, place: containerFolder(member.name, use.target) }
  if (type === "volume" && !/^[.~$]|[/\\]/.test(source)) {
    definitionOf(product, "volumes", source, tree)
    if (leavesProject(subpath)) wrong(tree, "use a subpath inside the volume")
    return { ...use, place: posix.join("volumes", source, subpath).replace(/\/$/, "") }
  }
  const found = product.commit.find(resolvePath(tree.origin.folder, source))
  if (found.kind !== "outside") return { ...use, found, place: bindPlace(found.path) }
  if (engineSocket.test(found.path))
    wrong(
      tree,
      `the engine's socket would give it the whole server; remove the mount, or write "${member.name}: none" under compose.services`,
    )
  if (!harmless.test(found.path)) return { ...use, found, place: `host/${found.path.replace(/^\//, "")}` }
  product.report.ignore(
    tree,
    `nothing of the server is mounted, not even ${found.path}; set the variable TZ for a time zone`,
  )
  return undefined
}

function targetIn(tree: Tree, path = ""): string {
  const target = posix.resolve("/", path)
  return path.startsWith("/") && target !== "/" && !target.includes(":") && target.length <= maxPathLength
    ? target
    : wrong(tree, "mount it at an absolute path in the container, other than /")
}

export function temporaryMounts(service: Tree): readonly ComposeMount[] {
  const short = itemsOf(at(service, "tmpfs")).map((item) => {
    const [path, options] = fixedIn(item).split(":")
    return [targetIn(item, path), options] as const
  })
  const long = itemsOf(at(service, "volumes"))
    .filter((item) => item.kind === "mapping" && fixedAt(item, "type") === "tmpfs")
    .map((item) => {
      const [size, mode] = [optional(at(item, "tmpfs", "size"), bytesIn), fixedAt(item, "tmpfs", "mode")]
      const options = [
        size && `size=${size}`,
        mode && `mode=${(Number(mode) & 0o7777).toString(8)}`,
        mountParts(item)[3] && "ro",
      ]
      return [targetIn(item, fixedAt(item, "target")), options.filter(Boolean).join(",")] as const
    })
  return [...short, ...long].map(([target, options]) =>
    defined({ kind: "tmpfs", target, options: options || undefined }),
  )
}

/** The places that a service mounts for writing, as far as they can be read. Nothing is checked. */
export function writtenPlaces(service: Tree): readonly string[] {
  const items = service.kind === "mapping" ? itemsOf(at(service, "volumes")) : []
  return items.flatMap((item) => {
    const [, source, , isReadOnly] = item.kind === "text" ? mountParts(item) : []
    return source?.startsWith(".") && !isReadOnly ? bindPlace(resolvePath(item.origin.folder, source)) : []
  })
}
