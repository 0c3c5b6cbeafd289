// What the Compose files say about each service, as far as a proposal needs it.
import { posix } from "node:path"
import { portsOf } from "../../../config/compose/containers.ts"
import { load } from "../../../config/compose/load.ts"
import { pathIn, resolvePath } from "../../../config/compose/paths.ts"
import { mountParts, portParts } from "../../../config/compose/short-forms.ts"
import { at, entriesOf, itemsOf, type Tree, textAt, textIn } from "../../../config/compose/yaml-tree.ts"
import { kindOfImage, nameOfImage } from "../../../core/model/known-images.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { type Dockerfile, hasCode, readDockerfile } from "../dockerfiles.ts"
import type { Project } from "../project.ts"
import { isSource } from "../source.ts"

export type Service = {
  readonly name: string
  readonly tree: Tree
  /** The image that it runs, or the last one from which it is built. */
  readonly image: string
  readonly kind: ReturnType<typeof kindOfImage>
  readonly dockerfile: Dockerfile | undefined
  /** Its image or one of its mounts has the repository's code. */
  readonly hasCode: boolean
  /** The committed files and folders that it mounts. */
  readonly mounted: readonly string[]
  /** Its entrypoint and its command, or else the Dockerfile's. */
  readonly command: string
  readonly ports: readonly number[]
  /** The ports of the server that lead to it. */
  readonly published: readonly { readonly port: number; readonly target: number }[]
  readonly dependsOn: readonly string[]
  /** Another service waits until it has ended. */
  readonly isAwaited: boolean
  readonly profiles: readonly string[]
  /** Traefik or nginx-proxy would send it requests. */
  readonly isLabelled: boolean
  /** The text of a proxy's own files, without comments. */
  readonly settings: string
  /** All keys and values of its definition, one in each line. */
  readonly text: string
}

const settingsFile = /\.(conf|cfg|template|toml|ya?ml)$|Caddyfile[^/]*$/i
const maxSettingsFiles = 20

/** Throws if the files cannot be read. `built`: the Dockerfiles of services to which the files give none. */
export function servicesIn(
  project: Project,
  files: readonly string[],
  built: ReadonlyMap<string, Dockerfile> = new Map(),
): readonly Service[] {
  const trees = [...load(project, files).services].filter(([, tree]) => tree.kind !== "reset")
  const awaited = trees.flatMap(([, tree]) =>
    entriesOf(at(tree, "depends_on")).flatMap(([name, one]) =>
      textAt(one, "condition") === "service_completed_successfully" ? name : [],
    ),
  )
  return trees.map(([name, tree]): Service => {
    const written = textAt(tree, "image")
    const builder = trees.find(
      ([, other]) => written && textAt(other, "image") === written && at(other, "build"),
    )
    const dockerfile =
      built.get(name) ?? dockerfileOf(project, at(tree, "build") ?? at(builder?.[1], "build"))
    const image = dockerfile?.base ?? written ?? ""
    const kind = kindOfImage(image)
    const mounted = mountedBy(project, tree)
    const text = linesOf(tree).join("\n")
    const [entrypoint, command] = ["entrypoint", "command"].map(
      (key) => itemsOf(at(tree, key)).map(textIn).join(" ") || undefined,
    )
    const listed = portsOf(tree)
    return {
      ...{ name, tree, image, kind, dockerfile, mounted, text },
      hasCode:
        (dockerfile !== undefined && hasCode(dockerfile)) ||
        ((kind === undefined || kind === "proxy") &&
          project.files.some(
            (file) => (isSource(file) || file.endsWith(".html")) && isWithin(file, mounted),
          ) &&
          (kind === "proxy" || dockerfile !== undefined || runtime.test(nameOfImage(image)))),
      command: [entrypoint ?? dockerfile?.entrypoint, command ?? dockerfile?.command]
        .filter(Boolean)
        .join(" "),
      ports: listed.length > 0 ? listed : (dockerfile?.ports ?? []),
      published: itemsOf(at(tree, "ports")).flatMap((item) => {
        const [target, port] = portParts(item).map((part) => Number.parseInt(part ?? "", 10))
        return target ? { port: port || target, target } : []
      }),
      dependsOn: entriesOf(at(tree, "depends_on")).map(([other]) => other),
      isAwaited: awaited.includes(name),
      profiles: itemsOf(at(tree, "profiles")).map(textIn),
      isLabelled: /^(traefik\.http\.routers\..*\.rule|VIRTUAL_HOST)$/m.test(text),
      settings: kind === "proxy" ? settingsOf(project, mounted, dockerfile) : "",
    }
  })
}

/** These images run the code that is mounted into them. */
const runtime = /^(node|python|php|ruby|golang|bun|deno|uv|openjdk|eclipse-temurin|maven|wordpress)$/

function dockerfileOf(project: Project, build: Tree | undefined): Dockerfile | undefined {
  if (!build) return undefined
  const written = at(build, "context")
  const context = written ? pathIn(written) : build.origin.folder
  const path = resolvePath(context, textAt(build, "dockerfile") ?? "Dockerfile")
  const found = project.files.find((file) => file.toLowerCase() === path.toLowerCase()) ?? path
  return readDockerfile(project, found, { context, target: textAt(build, "target") ?? "" })
}

const mountedBy = ({ files }: Project, service: Tree): readonly string[] =>
  itemsOf(at(service, "volumes")).flatMap((item) => {
    const [type, source = ""] = mountParts(item)
    if (type !== "bind" && !/^[.$]/.test(source)) return []
    const path = resolvePath(item.origin.folder, source)
    if (path === ".") return [...new Set(files.map((file) => file.replace(/\/.*/, "")))]
    return files.some((file) => isWithin(file, [path])) ? path : []
  })

const linesOf = (tree: Tree): readonly string[] =>
  tree.kind === "mapping"
    ? entriesOf(tree).flatMap(([key, value]) => [key, ...linesOf(value)])
    : tree.kind === "list"
      ? tree.items.flatMap(linesOf)
      : tree.kind === "text"
        ? [textIn(tree)]
        : []

/** A mounted file takes the place of the image's. */
function settingsOf(
  project: Project,
  mounted: readonly string[],
  dockerfile: Dockerfile | undefined,
): string {
  const among = (places: readonly string[]): readonly string[] =>
    project.files.filter((file) => settingsFile.test(file) && isWithin(file, places))
  const copied = (dockerfile?.copied ?? []).map((source) =>
    posix.join(dockerfile?.context ?? ".", source.replace(/\*.*/, ""), ".").replace(/\/$/, ""),
  )
  const named = copied.filter((path) => /nginx|caddy|conf/i.test(posix.basename(path)))
  const files = among(mounted).length > 0 ? among(mounted) : among(named)
  return files
    .slice(0, maxSettingsFiles)
    .map((file) => project.read(file) ?? "")
    .join("\n")
    .replaceAll(/(^|\s)#.*/g, "")
}

/** Whether a text uses the service's name as a host. */
export const namesHost = (text: string, { name }: Pick<Service, "name">): boolean =>
  new RegExp(
    `(//|@|(server|proxy|_pass) )${RegExp.escape(name)}(?![\\w.-])|\\b${RegExp.escape(name)}:\\d`,
  ).test(text)

/** The directive with which a proxy controls access. */
export const accessRuleOf = ({ settings }: Pick<Service, "settings">): string | undefined =>
  /\b(auth_basic(?!\s+off)|basic_?auth|digestAuth|forward_?auth|auth_request|ipAllowList|AuthType)\b/i.exec(
    settings,
  )?.[0]
