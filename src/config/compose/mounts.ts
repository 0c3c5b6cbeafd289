// Decides for each mount whether it is the region's data, belongs to one group, or comes from the commit.
import { createHash } from "node:crypto"
import { posix } from "node:path"
import { type ComposeMount, fileKey } from "../../core/model/compose/model.ts"
import { dataFolder } from "../../core/model/data-folder.ts"
import { isWithin } from "../../lib/file-trees.ts"
import { defined } from "./fields.ts"
import { bindPlace, restOf, temporaryMounts, type Use, usesOf, writtenPlaces } from "./mount-uses.ts"
import { foldersAbove } from "./paths.ts"
import type { Product } from "./product.ts"
import { Mistake, wrong } from "./yaml-tree.ts"

/** The use that decides about each place. */
type Places = { readonly data: ReadonlyMap<string, Use>; readonly group: ReadonlyMap<string, Use> }

const maxUses = 500
export const settingsFolders = ["/etc", "/usr/local/etc", "/docker-entrypoint-initdb.d"]

/** By the name of the service. `contexts`: the folders from which images are built. */
export function mountsOf(
  product: Product,
  contexts: readonly string[],
): ReadonlyMap<string, readonly ComposeMount[]> {
  const { members, report } = product
  const uses = members.flatMap((member) => usesOf(product, member))
  if (uses.length > maxUses)
    throw new Mistake(`the services have ${uses.length} mounts; use at most ${maxUses}`)
  const places = placesOf(product, uses)
  const mounted = uses.flatMap((use) => {
    const mount = report.attempt(() => storedMount(use, places) ?? commitMount(product, use, uses, contexts))
    return mount ? { use, mount } : []
  })
  checkSharing(product, mounted)
  return new Map(
    members.map((member) => {
      const own = mounted.filter(({ use }) => use.member === member)
      const nested =
        member.role === "service" ? [] : own.flatMap(({ use, mount }) => nestedMounts(use, mount, places))
      const all = [
        ...nested,
        ...own.map(({ mount }) => mount),
        ...(report.attempt(() => temporaryMounts(member.tree)) ?? []),
      ]
      const byTarget = new Map(all.map((mount) => [mount.target, mount]))
      const isCovered = ({ target }: ComposeMount): boolean =>
        foldersAbove(target).some((above) => isSameData(byTarget.get(above), byTarget.get(target)))
      return [
        member.name,
        [...byTarget.values()]
          .filter((mount) => !isCovered(mount) || !isOnlyDeclared(mount, own))
          .sort((a, b) => (a.target < b.target ? -1 : 1)),
      ]
    }),
  )
}

const isOnlyDeclared = ({ target }: ComposeMount, own: readonly { readonly use: Use }[]): boolean =>
  own.some(({ use }) => use.target === target && use.declared)

/** Whether the outer mount already shows the inner one's files at that path. */
const isSameData = (outer: ComposeMount | undefined, inner: ComposeMount | undefined): boolean =>
  outer?.kind === "data" &&
  inner?.kind === "data" &&
  outer.folder === inner.folder &&
  posix.join(outer.subpath ?? ".", posix.relative(outer.target, inner.target)) === inner.subpath

function placesOf({ commit, services, report }: Product, uses: readonly Use[]): Places {
  const [data, group] = [new Map<string, Use>(), new Map<string, Use>()]
  const written = new Set([...services.values()].flatMap(writtenPlaces))
  for (const use of uses) {
    const { found, declared, place, isReadOnly } = use
    const isEmpty =
      found?.kind === "folder"
        ? !commit.hasContent(found.path)
        : found?.kind === "absent" && !looksLikeFile(found.path)
    if (declared === "writable") {
      if (!found || isEmpty || found.kind === "outside") group.set(place, use)
    } else if (declared) data.set(place, use)
    else if (place.startsWith("containers/") && isInCode(use, uses)) group.set(place, use)
    else if (!data.has(place) && (!found || (isEmpty && (!isReadOnly || written.has(place)))))
      data.set(place, use)
  }
  for (const [place, { member, target }] of group) {
    const other = data.get(place)
    if (other?.declared)
      report.errors.add(
        `compose.services.${member.name}.writable has ${target}, which ${other.member.name} lists under data as ${other.target}; remove one of them`,
      )
    data.delete(place)
  }
  // A volume is one folder, even if only its subpaths are mounted.
  for (const use of uses) {
    const volume = /^volumes\/[^/]+/.exec(use.place)?.[0]
    if (volume && !data.has(volume) && !group.has(volume))
      data.set(volume, { ...use, place: volume, declared: undefined })
  }
  return { data, group }
}

/** An anonymous volume in mounted code, such as node_modules, only keeps the image's files visible. */
const isInCode = ({ member, target }: Use, uses: readonly Use[]): boolean =>
  uses.some(
    (outer) =>
      outer.member === member &&
      (outer.found?.kind === "folder" || outer.found?.kind === "submodule") &&
      outer.declared !== "data" &&
      restOf(target, outer.target),
  )

const looksLikeFile = (path: string): boolean =>
  /[^/]\.(?!d$)[A-Za-z]\w{0,9}$|(^|\/)(\.env|\.htpasswd|\.npmrc|[A-Z]\w+file)$/.test(path)

/** The nearest place above it decides between data and a group's volume. Nested data is part of the outermost folder. */
function storedMount(
  { place, target, isReadOnly, found, declared, tree }: Use,
  { data, group }: Places,
): ComposeMount | undefined {
  if (found?.kind === "file" && !data.has(place)) return undefined
  const common = { target, isReadOnly: isReadOnly || undefined }
  const above = place.startsWith("containers/") ? [place] : [...foldersAbove(place), place]
  const start = above.findLastIndex((one) => group.has(one))
  const outer = above.slice(start + 1).flatMap((one) => data.get(one) ?? [])[0]
  if (!outer) {
    if (start < 0) return undefined
    if (above[start] !== place && declared !== "writable")
      wrong(
        tree,
        `it is a part of ${above[start]}, which is listed under writable; mount the whole of it, or give this part a volume of its own`,
      )
    return defined({ ...common, kind: "group", name: place })
  }
  if (declared === "writable") return defined({ ...common, kind: "group", name: place })
  const subpath = place.slice(outer.place.length + 1) || undefined
  return defined({
    ...common,
    kind: "data",
    folder: folderName(outer.place),
    subpath,
    seed: outer.found?.kind === "outside" ? undefined : outer.found?.path,
    isFile: (outer.declared === "file" && !subpath) || undefined,
  })
}

function commitMount(
  { commit, report }: Product,
  use: Use,
  uses: readonly Use[],
  contexts: readonly string[],
): ComposeMount {
  const { found = { kind: "absent", path: "" }, target, isReadOnly, member, tree, place } = use
  const { kind, path } = found
  const common = { target, ...(isReadOnly && { isReadOnly }) }
  const under = `under compose.services.${member.name}`
  if (kind === "outside")
    wrong(
      tree,
      `${path} is outside the commit, and nothing of the server is mounted; use a named volume or a committed path, or add "data: [${target}]" ${under} for a new, empty data folder`,
    )
  if (kind === "absent") {
    if (/(^|\/)\.env(\.[\w.-]+)?$/.test(path) && member.role !== "service")
      return { ...common, kind: "variables" }
    if (!isReadOnly)
      wrong(
        tree,
        `${path} is not committed. If the container writes to this file, add "data: [{ file: ${target} }]" ${under}, or "data: [${target}]" if it is a folder; if it only reads it, mount it with :ro and store it as ${fileKey(path)} in the configuration`,
      )
    if (!looksLikeFile(path))
      report.warn(
        tree,
        `${path} is not committed, so it is taken for a file with the value of ${fileKey(path)}; if it is a folder, commit it, or add "data: [${target}]" ${under}`,
      )
    return { ...common, kind: "value", key: fileKey(path), source: path }
  }
  const isOfRelease =
    kind === "file" ||
    isReadOnly ||
    isWithin(target, settingsFolders) ||
    contexts.some((context) => restOf(bindPlace(context), place) !== undefined) ||
    uses.some((other) => other.place === place && other.declared === "writable")
  if (!isOfRelease && (kind === "submodule" || commit.hasContent(path)))
    wrong(
      tree,
      `${path} has committed files, and the container may write to it. If what it writes must be kept, add "data: [${target}]" ${under}; later commits then do not change the folder. If each release should start from the commit's files, ${member.role === "service" ? "mount it with :ro" : `add "writable: [${target}]"`}`,
    )
  return { ...common, kind: "commit", path }
}

/** In Compose, a container that mounts a folder also sees what others keep in a part of it. */
function nestedMounts(use: Use, mount: ComposeMount, places: Places): readonly ComposeMount[] {
  if (use.place.startsWith("containers/")) return []
  return [...places.data.values(), ...places.group.values()].flatMap((inner) => {
    const rest = restOf(inner.place, use.place)
    if (!rest || inner.member.role === "service") return []
    const nested = storedMount({ ...inner, target: use.target + rest, isReadOnly: use.isReadOnly }, places)
    return nested && !isSameData(mount, nested) ? nested : []
  })
}

/** A service's storage is dumped, restored and replaced on its own. */
function checkSharing(
  { report }: Product,
  mounted: readonly { readonly use: Use; readonly mount: ComposeMount }[],
): void {
  const stored = mounted.flatMap(({ use, mount }) =>
    mount.kind === "data"
      ? { use, name: mount.folder }
      : mount.kind === "group"
        ? { use, name: mount.name }
        : [],
  )
  for (const { use, name } of stored) {
    const other =
      use.member.role === "service" &&
      stored.find((one) => one.name === name && one.use.member !== use.member)
    if (other)
      report.refuse(
        use.tree,
        `${other.use.member.name} mounts it too, but the storage of a service is its own; remove one of the mounts, or give ${use.member.name} the role worker`,
      )
  }
}

/** A place that is no valid name, or that the server would store like another one, gets a hash. */
export function folderName(place: string): string {
  if (new RegExp(dataFolder).test(place) && place.length <= 120 && !/__|_\/|\/_|-[0-9a-f]{12}$/.test(place))
    return place
  const [kind = "", ...names] = place.split("/")
  const hash = createHash("sha256").update(place).digest("hex").slice(0, 12)
  return `${kind}/${
    names
      .join("-")
      .replaceAll(/[^A-Za-z0-9.]+/g, "-")
      .slice(-40) || "root"
  }-${hash}`
}
