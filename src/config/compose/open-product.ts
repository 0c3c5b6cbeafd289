import { posix } from "node:path"
import { layoutOf } from "../../core/model/build-root.ts"
import { composeNamePattern } from "../../ports/compose-schemas.ts"
import type { CommitFiles } from "../../ports/source.ts"
import type { Yaml } from "../document.ts"
import { didYouMean } from "../problem.ts"
import type { File } from "../schema.ts"
import { checkSectionKeys, checkServiceKeys } from "./check-keys.ts"
import { type Commit, commitBelow } from "./commit.ts"
import { load, type Merged } from "./load.ts"
import { foldersAbove } from "./paths.ts"
import type { Member, Product } from "./product.ts"
import type { Report } from "./report.ts"
import { declarationsIn } from "./schema.ts"
import { mountParts } from "./short-forms.ts"
import { at, entriesOf, itemsOf, Mistake, type Tree, textAt, textIn, valueIn } from "./yaml-tree.ts"

/** In the order in which Compose looks for them. */
const usualNames = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"]

/** Loads the Compose files, gives their services roles, and checks the keys of those that run. */
export function openProduct(yaml: Yaml, file: File, files: CommitFiles, report: Report): Product {
  const layout = layoutOf(files.folder, file.build?.root)
  if (!layout) throw new Mistake(`build.root ${file.build?.root} is outside the repository; remove it`)
  const commit = commitBelow(layout.root, files)
  const paths = file.compose?.files?.map((path) => posix.normalize(path)) ?? [
    usualFile(commit, layout.folder),
  ]
  const loadAs = (name: string): Merged =>
    load(commit, paths, { COMPOSE_PROJECT_NAME: name, ...file.build?.env })
  const first = loadAs(file.app)
  const written = first.sections.get("name")
  const name = written?.kind === "text" && valueIn(written).unset.length === 0 ? textIn(written) : file.app
  const { services: all, sections } = name === file.app ? first : loadAs(name)
  const services = new Map([...all].filter(([, tree]) => tree.kind !== "reset"))
  const outside = sections.get("include")
  if (outside)
    report.refuse(
      outside,
      "only files of the commit are read; commit a copy, and write its path without variables",
    )
  else if (services.size === 0)
    throw new Mistake(`${paths[0]} has no services; add them below the key services`)
  const product = {
    name,
    files: paths,
    commit,
    services,
    sections,
    report,
    members: membersOf(yaml, file, services),
  }
  checkKeys(product)
  return product
}

/** Like Compose, it looks in the folders above too. */
function usualFile(commit: Commit, folder: string): string {
  const candidates = [".", ...foldersAbove(folder), folder]
    .reverse()
    .flatMap((one) => usualNames.map((name) => posix.join(one, name)))
  const found = candidates.find((path) => commit.find(path).kind === "file")
  if (found) return found
  throw new Mistake(
    `none of ${usualNames.join(", ")} is committed; commit one, or name the file under compose.files`,
  )
}

const maxReported = 20

function membersOf(
  yaml: Yaml,
  { compose, release, processes = {} }: File,
  services: ReadonlyMap<string, Tree>,
): readonly Member[] {
  const declarations = declarationsIn(compose)
  const commanded = [release, ...Object.values(processes)].map((one) =>
    typeof one === "object" ? one.service : undefined,
  )
  const lacking = [...services].filter(
    ([name, tree]) => !declarations.has(name) && itemsOf(at(tree, "profiles")).length === 0,
  )
  for (const [name, tree] of lacking.slice(0, maxReported)) {
    const fix = new RegExp(composeNamePattern).test(name)
      ? `add the line "${name}: ${likelyRole(tree)}" under compose.services. The roles are instance (replaced with each release), worker (the same, without requests), service (one per region, such as a database) and none`
      : "rename it with up to 63 letters, digits, . - and _"
    yaml.problem(
      "C212",
      ["compose", "services"],
      `the service ${name} (${tree.origin.file}, line ${tree.line}) has no role; ${fix}`,
      "error",
      true,
    )
  }
  return [...declarations].flatMap(([name, declared]): Member | readonly [] => {
    const tree = services.get(name)
    if (!tree) {
      const known = [...services.keys()].slice(0, 200).map((one) => one.slice(0, 63))
      yaml.problem(
        "C202",
        ["compose", "services", name],
        `the Compose files have no service ${name}; remove this line.${didYouMean(name, known)}`,
        "error",
        true,
      )
      return []
    }
    if (declared.role !== "none") return { name, tree, declared, role: declared.role }
    return commanded.includes(name) ? { name, tree, declared, role: "task" } : []
  })
}

function likelyRole(tree: Tree): string {
  const image = textAt(tree, "image") ?? ""
  if (/traefik|nginx-proxy|certbot|watchtower/.test(image)) return "none"
  return /postg|mysql|mariadb|mongo(?!-express)|redis|valkey|rabbitmq|minio|search|memcached/.test(image)
    ? "service"
    : "instance"
}

function checkKeys({ members, sections, report }: Product): void {
  for (const { tree } of members) {
    checkServiceKeys(tree, report)
    const parent = at(tree, "extends")
    if (parent)
      report.refuse(
        parent,
        "only files of the commit are read; commit a copy, and write its path without variables",
      )
  }
  for (const [key, section] of sections) {
    if (section.kind !== "mapping" || !/^(volumes|secrets|configs|networks)$/.test(key))
      checkSectionKeys(key, section, report)
    else {
      const used = new Set(members.flatMap(({ tree }) => namesUsed(tree, key)))
      checkSectionKeys(
        key,
        { ...section, entries: new Map(entriesOf(section).filter(([name]) => used.has(name))) },
        report,
      )
    }
  }
}

function namesUsed(service: Tree, section: string): readonly (string | undefined)[] {
  if (section === "networks") return ["default", ...entriesOf(at(service, section)).map(([name]) => name)]
  if (section === "volumes") return itemsOf(at(service, section)).map((item) => mountParts(item)[1])
  return [at(service, section), at(service, "build", section)]
    .flatMap(itemsOf)
    .map((item) => (item.kind === "mapping" ? textAt(item, "source") : textIn(item)))
}
