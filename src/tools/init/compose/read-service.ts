import { posix } from "node:path"
import { readEnvFile } from "../../../config/compose/env-files.ts"
import { isRemote, pathIn, resolvePath } from "../../../config/compose/paths.ts"
import { hasReadOnly, isTrue, linksOf, mountParts, portParts } from "../../../config/compose/short-forms.ts"
import {
  at,
  entriesOf,
  itemsOf,
  type Tree,
  textAt,
  textIn,
  valueIn,
  wrong,
} from "../../../config/compose/yaml-tree.ts"
import { splitWords } from "../../../core/model/compose/templates.ts"
import type { Project } from "../project.ts"
import { exampleOf } from "./examples.ts"
import type { ComposeService, Mount, Value } from "./model.ts"

type Port = ComposeService["ports"][number]
/** Collects the keys that the result represents only in part. */
type Partly = Set<string>

const represented = new Set([
  ...[
    "image",
    "entrypoint",
    "command",
    "working_dir",
    "environment",
    "env_file",
    "ports",
    "expose",
    "volumes",
  ],
  ...[
    "tmpfs",
    "depends_on",
    "links",
    "container_name",
    "hostname",
    "restart",
    "scale",
    "profiles",
    "dockerfile",
  ],
  ...["build.context", "build.dockerfile", "build.target", "build.args"],
  ...["healthcheck.test", "healthcheck.disable", "deploy.replicas"],
])

/** Interpolates and normalizes a merged service. `linkedAs`: the aliases that other services give it. */
export function readService(
  project: Project,
  name: string,
  service: Tree,
  linkedAs: readonly string[],
): ComposeService {
  const partly: Partly = new Set()
  const networks = entriesOf(at(service, "networks")).toSorted(([a], [b]) => a.localeCompare(b))
  const replicas = textAt(service, "deploy", "replicas") ?? textAt(service, "scale")
  if (replicas && integer(replicas) === undefined) partly.add("deploy.replicas")
  return {
    name,
    image: textAt(service, "image"),
    build: buildOf(service, partly),
    entrypoint: wordsOf(at(service, "entrypoint")),
    command: wordsOf(at(service, "command")),
    workingFolder: textAt(service, "working_dir"),
    ...environmentOf(project, service),
    ports: portsOf(service, partly),
    mounts: mountsOf(service, partly),
    healthTest: healthTestOf(at(service, "healthcheck")),
    dependsOn: dependenciesOf(service),
    aliases: unique([
      ...["container_name", "hostname"].flatMap((key) => textAt(service, key) ?? []),
      ...networks.flatMap(([, network]) => itemsOf(at(network, "aliases")).map(textIn)),
      ...linkedAs,
    ]),
    restart: textAt(service, "restart"),
    replicas: integer(replicas),
    profiles: unique(itemsOf(at(service, "profiles")).map(textIn)),
    otherKeys: unique([...keysOf(service).filter((key) => !represented.has(key)), ...partly]).toSorted(),
  }
}

const keysOf = (tree: Tree, prefix = ""): readonly string[] =>
  entriesOf(tree).flatMap(([key, value]) => {
    if (key.startsWith("x-") || value.kind === "null") return []
    return !prefix && ["build", "healthcheck", "deploy"].includes(key)
      ? keysOf(value, `${key}.`)
      : prefix + key
  })

function buildOf(service: Tree, partly: Partly): ComposeService["build"] {
  const build = at(service, "build")
  if (!build) return undefined
  if (isRemote(textAt(build, "context") ?? "")) {
    partly.add("build.context")
    return undefined
  }
  const written = at(build, "context")
  const context = written ? pathIn(written) : service.origin.folder
  // Version 1 of the format has the key beside `build`.
  const dockerfile = textAt(build, "dockerfile") ?? textAt(service, "dockerfile") ?? "Dockerfile"
  return {
    context,
    dockerfile: resolvePath(context, dockerfile),
    target: textAt(build, "target"),
    args: Object.fromEntries(assignmentsOf(at(build, "args"))),
  }
}

const assignmentsOf = (tree: Tree | undefined): readonly (readonly [string, Value])[] =>
  entriesOf(tree).map(([name, value]) => [
    name,
    valueIn(value.kind === "null" ? { ...value, kind: "text", text: `\${${name}}` } : value),
  ])

function environmentOf(project: Project, service: Tree): Pick<ComposeService, "environment" | "envFiles"> {
  const [values, envFiles] = [new Map<string, Value>(), new Map<string, string | undefined>()]
  const own = assignmentsOf(at(service, "environment"))
  for (const item of itemsOf(at(service, "env_file"))) {
    const long = item.kind === "mapping" ? item : undefined
    const path = pathIn(long ? (at(long, "path") ?? wrong(long, "add the key path")) : item)
    if (envFiles.has(path)) continue
    const readFrom = project.files.includes(path) ? path : exampleOf(project, path)
    envFiles.set(path, readFrom)
    if (!readFrom) continue
    const { set, examples } = item.origin.variables
    const known = [...values, ...own].filter(([name, { unset }]) => !unset.includes(name))
    const variables = { set: new Map([...known, ...set]), examples }
    for (const entry of readEnvFile(project, readFrom, variables, textAt(long, "format") === "raw"))
      values.set(...entry)
  }
  return {
    environment: Object.fromEntries([...values, ...own]),
    envFiles: [...envFiles].map(([path, readFrom]) => ({ path, readFrom })),
  }
}

function wordsOf(tree: Tree | undefined): readonly string[] | undefined {
  if (!tree) return undefined
  if (tree.kind === "list") return itemsOf(tree).map(textIn)
  return splitWords(textIn(tree)) ?? wrong(tree, "close its quote or escape")
}

function portsOf(service: Tree, partly: Partly): readonly Port[] {
  const read = (key: string): readonly Port[] =>
    itemsOf(at(service, key)).flatMap((item) => {
      const [targets = "", hosts, protocol = "tcp"] = portParts(item)
      const [target, published] = [targets, hosts].map((range) => integer(range?.split("-")[0]) || undefined)
      const isRead = target !== undefined && target <= 65_535 && protocol.toLowerCase() === "tcp"
      if (!isRead || targets.includes("-")) partly.add(key)
      return isRead ? [{ target, published }] : []
    })
  const routed = [at(service, "labels"), at(service, "deploy", "labels")]
    .flatMap(entriesOf)
    .filter(
      ([label, value]) =>
        /^traefik\.(.*\.loadbalancer\.server\.)?port$/i.test(label) && value.kind === "text",
    )
    .toSorted(([a], [b]) => a.localeCompare(b))
    .flatMap(([label, value]) => (label.includes(".udp.") ? [] : (integer(textIn(value)) ?? [])))
    .map((target) => ({ target, published: undefined }))
  return [...read("ports"), ...read("expose"), ...routed].filter(
    ({ target, published }, index, all) =>
      index === all.findIndex((one) => one.target === target && (!published || one.published === published)),
  )
}

function mountsOf(service: Tree, partly: Partly): readonly Mount[] {
  const volumes = itemsOf(at(service, "volumes")).flatMap((item): readonly Mount[] => {
    const [type, source, target, isReadOnly] = mountParts(item)
    const isRead = target !== undefined && ["volume", "bind", "tmpfs"].includes(type)
    if (!isRead || (item.kind === "mapping" && at(item, "volume", "subpath"))) partly.add("volumes")
    if (!isRead) return []
    // Without interpolation, Compose calls every source that starts with a variable a volume.
    const isBind = source !== undefined && (type === "bind" || /^[.~]|[/\\]|^\$\{\w+\}$/.test(source))
    const kind = isBind ? "bind" : type === "tmpfs" ? "tmpfs" : "volume"
    return [{ kind, source: isBind ? resolvePath(item.origin.folder, source) : source, target, isReadOnly }]
  })
  const temporary = itemsOf(at(service, "tmpfs")).map((item): Mount => {
    const [target = "", options] = textIn(item).split(":")
    return { kind: "tmpfs", source: undefined, target, isReadOnly: hasReadOnly(options) }
  })
  const all = [...volumes, ...temporary].map((one) => ({
    ...one,
    target: resolvePath("/", posix.normalize(one.target)),
  }))
  return [...new Map(all.map((mount) => [mount.target, mount])).values()]
}

function healthTestOf(check: Tree | undefined): readonly string[] | undefined {
  const test = at(check, "test")
  if (!test || isTrue(textAt(check, "disable"))) return undefined
  const [kind, ...words] = test.kind === "list" ? itemsOf(test).map(textIn) : ["CMD-SHELL", textIn(test)]
  if (kind === undefined || kind === "NONE") return undefined
  if (kind === "CMD-SHELL") return ["sh", "-c", ...words]
  return kind === "CMD" ? words : wrong(test, 'start it with "CMD", "CMD-SHELL" or "NONE"')
}

function dependenciesOf(service: Tree): ComposeService["dependsOn"] {
  const conditions = new Map([
    ...linksOf(service).map(([name = ""]) => [name, undefined] as const),
    ...entriesOf(at(service, "depends_on")).map(([name, one]) => [name, textAt(one, "condition")] as const),
  ])
  return [...conditions.keys()]
    .toSorted()
    .map((name) => ({ name, mustComplete: conditions.get(name) === "service_completed_successfully" }))
}

const integer = (text = ""): number | undefined => (/^\d+$/.test(text) ? Number(text) : undefined)
const unique = (texts: readonly string[]): readonly string[] => [...new Set(texts)]
