import type {
  Assignment,
  ComposeBuild,
  ComposeContainer,
  ComposeMount,
} from "../../core/model/compose/model.ts"
import { dependenciesOf, isAwaited } from "./dependencies.ts"
import { parseEnvFile } from "./env-files.ts"
import {
  assignmentsIn,
  defined,
  fixedAt,
  fixedPathIn,
  optional,
  templateIn,
  templateProblem,
  wordsIn,
} from "./fields.ts"
import { healthOf, hostsOfServer, optionsOf } from "./options.ts"
import type { Member, Product } from "./product.ts"
import { secretMounts } from "./secrets.ts"
import { linksOf, portParts } from "./short-forms.ts"
import { at, entriesOf, itemsOf, Mistake, type Tree, textIn, valueIn, wrong } from "./yaml-tree.ts"

/** Its `defaults` are still empty. */
export function containerOf(
  product: Product,
  member: Member,
  build: ComposeBuild | undefined,
  mounts: readonly ComposeMount[],
): ComposeContainer {
  const { name, role, tree, declared } = member
  const image = build
    ? undefined
    : (fixedAt(tree, "image") ?? wrong(tree, "give the service an image or a build"))
  if (image !== undefined && !/^\w[\w./:@-]{0,299}$/.test(image))
    wrong(at(tree, "image") ?? tree, "write an image such as nginx:1.27")
  const restart =
    fixedAt(tree, "deploy", "restart_policy", "condition") ??
    (at(tree, "deploy", "restart_policy") ? "any" : optional(at(tree, "restart"), textIn))
  for (const item of hostsOfServer(tree))
    product.report.warn(
      item,
      "that name will not resolve, because a container gets no access to the server; run what it needs as a service",
    )
  const all = [...mounts, ...secretMounts(product, tree)]
  return defined({
    name,
    role,
    image,
    build,
    entrypoint: optional(at(tree, "entrypoint"), wordsIn),
    command: optional(at(tree, "command"), wordsIn),
    user: optional(at(tree, "user"), templateIn),
    workingFolder: optional(at(tree, "working_dir"), templateIn),
    hostname: optional(at(tree, "hostname"), templateIn),
    defaults: [],
    envFiles: envFilesOf(product, tree),
    environment: assignmentsIn(at(tree, "environment")),
    mounts: [...new Map(all.map((mount) => [mount.target, mount])).values()],
    aliases: aliasesOf(product, member),
    dependsOn: dependenciesOf(product, member),
    health: optional(at(tree, "healthcheck"), healthOf),
    restarts: (restart && !/^(no|none|false)$/.test(restart)) || undefined,
    runsOnce: (role === "instance" && (declared.once ?? isAwaited(product, name))) || undefined,
    prepare: declared.prepare,
    options: optionsOf(tree),
  })
}

function envFilesOf(product: Product, service: Tree): ComposeContainer["envFiles"] {
  const files = itemsOf(at(service, "env_file")).map((item) => {
    const long = item.kind === "mapping" ? item : undefined
    const path = fixedPathIn(long ? (at(long, "path") ?? wrong(long, "add the key path")) : item)
    return [path, fixedAt(long, "format") === "raw"] as const
  })
  return [...new Map(files)].map(([path, isRaw]) =>
    defined({ path, entries: committedEntries(product, path, isRaw) }),
  )
}

const maxEnvCharacters = 100_000

/** Undefined for a file that is not committed. */
export function committedEntries(
  { commit }: Product,
  path: string,
  isRaw = false,
): readonly Assignment[] | undefined {
  if (commit.find(path).kind !== "file") return undefined
  const text = commit.read(path)
  if (text === undefined || text.length > maxEnvCharacters)
    throw new Mistake(
      `${path} has more than ${maxEnvCharacters.toLocaleString("en")} characters; move long values into mounted files`,
    )
  const entries = parseEnvFile(text, isRaw)
  for (const { name, value = "" } of entries) {
    const problem = templateProblem(value)
    if (problem) throw new Mistake(`${path}: the value of ${name} is invalid; ${problem}`)
  }
  return entries
}

function aliasesOf({ members, report }: Product, { name, tree }: Member): readonly string[] {
  const written = [
    ...["container_name", "hostname"].flatMap((key) => at(tree, key) ?? []),
    ...entriesOf(at(tree, "networks")).flatMap(([, network]) => itemsOf(at(network, "aliases"))),
  ]
  const own = written.flatMap((one) => {
    const { text, unset } = valueIn(one)
    if (unset.length === 0) return text
    report.ignore(
      one,
      `other containers cannot use this name, because ${unset[0]} has no value under build.env`,
    )
    return []
  })
  const linked = members
    .flatMap((other) => linksOf(other.tree))
    .flatMap(([to, alias]) => (to === name && alias) || [])
  return [...new Set([...own, ...linked])].filter((alias) => alias !== name && alias !== "")
}

/** The TCP ports of `ports` and `expose`; of a range, the first. */
export const portsOf = (service: Tree): readonly number[] =>
  ["ports", "expose"]
    .flatMap((key) => itemsOf(at(service, key)))
    .flatMap((item) => {
      const [target = "", , protocol = "tcp"] = portParts(item)
      const port = Number.parseInt(target, 10)
      return protocol.toLowerCase() === "tcp" && port > 0 && port <= 65_535 ? port : []
    })
