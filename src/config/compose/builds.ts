import { posix } from "node:path"
import { type ComposeBuild, fileKey } from "../../core/model/compose/model.ts"
import { type Instruction, parseDockerfile } from "../../lib/dockerfile.ts"
import { isNamed, settingsOfStage, stagesOf } from "../../lib/dockerfile-stages.ts"
import type { Commit } from "./commit.ts"
import { assignmentsIn, defined, fixedAt, fixedIn, fixedPathIn, optional, pathVariables } from "./fields.ts"
import { interpolate } from "./interpolate.ts"
import { isRemote, resolvePath } from "./paths.ts"
import type { Member, Product } from "./product.ts"
import type { Declaration } from "./schema.ts"
import { secretOf } from "./secrets.ts"
import { at, itemsOf, Mistake, type Tree, textAt, wrong } from "./yaml-tree.ts"

/** The member's own build, or that of the service which builds its image. */
export function buildOf(product: Product, member: Member): ComposeBuild | undefined {
  const builds = ({ tree, declared }: Pick<Member, "tree" | "declared">): boolean =>
    Boolean(at(tree, "build") ?? declared.build)
  const imageOf = (tree: Tree): string | undefined => textAt(tree, "image")?.replace(/:latest$/, "")
  const image = imageOf(member.tree)
  const others = [...product.services].map(([name, tree]) => ({
    name,
    tree,
    declared: { role: "none" as const },
  }))
  const owner = builds(member)
    ? member
    : [...product.members, ...others].find(
        (other) => image !== undefined && builds(other) && imageOf(other.tree) === image,
      )
  if (owner) return ownBuild(product, owner)
  if (member.declared.files)
    throw new Mistake(
      `compose.services.${member.name}.files adds files to a build, but ${member.name} has none; remove it`,
    )
  return undefined
}

function ownBuild(
  product: Product,
  { name, tree, declared }: Pick<Member, "name" | "tree" | "declared">,
): ComposeBuild {
  const build = at(tree, "build")
  const given: Exclude<Declaration["build"], string> =
    typeof declared.build === "string"
      ? { [product.commit.find(declared.build).kind === "folder" ? "context" : "dockerfile"]: declared.build }
      : declared.build
  const fail = (fix: string): never => {
    if (build && !given) wrong(build, fix)
    throw new Mistake(`compose.services.${name}.build: ${fix}`)
  }
  const written = at(build, "context")
  if (written && !given?.context && isRemote(fixedIn(written, pathVariables)))
    wrong(written, "only the commit is built; add that repository as a submodule, or use a published image")
  const folder = given?.context ?? (written ? fixedPathIn(written) : build ? tree.origin.folder : ".")
  const context = product.commit.find(folder)
  if (context.kind === "outside")
    fail(`the context ${folder} is outside what is built; move it inside, or set build.root in immunity.yaml`)
  if (context.kind === "absent" || context.kind === "file")
    fail(`the context ${folder} is not a committed folder; commit it, or correct the path`)
  const inline = given?.dockerfile ? undefined : fixedAt(build, "dockerfile_inline")
  // Version 1 of the format has the key beside `build`.
  const file =
    given?.dockerfile ??
    resolvePath(context.path, fixedAt(build, "dockerfile") ?? fixedAt(tree, "dockerfile") ?? "Dockerfile")
  const dockerfile = findDockerfile(product.commit, file)
  if (inline === undefined && dockerfile === undefined)
    fail(`${file} is not in the commit; commit it, or correct the path`)
  const stray =
    dockerfile && !build && !given?.context && !declared.files && sourceOnlyBeside(product.commit, dockerfile)
  if (stray)
    fail(
      `${dockerfile} copies ${stray}, which is beside it, but the context is the repository's root; write build: { context: ${posix.dirname(dockerfile)}, dockerfile: ${dockerfile} }`,
    )
  const secrets = itemsOf(at(build, "secrets")).map((use) => {
    const { target: id, content } = secretOf(product, "secrets", use)
    if (content.kind === "text") return wrong(use, "give the secret a file or an environment variable")
    return content.kind === "commit" ? { id, path: content.path } : { id, key: content.key }
  })
  return defined({
    context: context.path,
    dockerfile: dockerfile ?? posix.join(context.path, "Dockerfile"),
    inline,
    target: given?.target ?? fixedAt(build, "target"),
    args: assignmentsIn(at(build, "args")),
    ...(secrets.length > 0 && { secrets }),
    files: declared.files?.map((one) => addedFile(product.commit, name, context.path, one)),
    network: optional(at(build, "network"), networkIn),
  })
}

/** Like Docker, it also accepts `dockerfile` for the default name. */
const findDockerfile = (commit: Commit, file: string): string | undefined =>
  [file, file.replace(/(?<=^|\/)Dockerfile$/, "dockerfile")]
    .map(commit.find)
    .find(({ kind }) => kind === "file" || kind === "submodule")?.path

/** A file that the Dockerfile would find with its own folder as the context, and does not find in the root. */
const sourceOnlyBeside = (commit: Commit, dockerfile: string): string | undefined =>
  parseDockerfile(commit.read(dockerfile) ?? "")
    .filter(({ keyword, flags }) => keyword === "COPY" && !flags.some((flag) => flag.startsWith("--from")))
    .flatMap(({ words }) => words.slice(0, -1))
    .find(
      (source) =>
        commit.find(source).kind === "absent" &&
        ["file", "folder"].includes(commit.find(posix.join(posix.dirname(dockerfile), source)).kind),
    )

function addedFile(
  commit: Commit,
  service: string,
  context: string,
  written: string,
): { readonly path: string; readonly key: string } {
  const { kind, path } = commit.find(written)
  if (kind === "outside" || kind === "folder" || (context !== "." && !path.startsWith(`${context}/`)))
    throw new Mistake(
      `compose.services.${service}.files has ${written}; name a file in the context ${context}, by its path in the repository`,
    )
  return { path, key: fileKey(path) }
}

function networkIn(tree: Tree): "none" | undefined {
  const name = fixedIn(tree)
  if (name === "none") return name
  return name === "default" || name === ""
    ? undefined
    : wrong(tree, "remove it, because a build gets no access to the server's networks")
}

export type DockerfileFacts = { readonly baseImage: string | undefined; readonly ports: readonly number[] }

/** What the Dockerfile says about the stage that is built. */
export function dockerfileFacts(commit: Commit, { tree }: Member, build: ComposeBuild): DockerfileFacts {
  const args = build.args.flatMap(({ name, value }): Instruction | readonly [] => {
    const { text, unset } = interpolate(value ?? `\${${name}}`, tree.origin.variables, tree.origin.file)
    return unset.length > 0 || /\s/.test(text) ? [] : (parseDockerfile(`ARG ${name}=${text}`)[0] ?? [])
  })
  const instructions = parseDockerfile(build.inline ?? commit.read(build.dockerfile) ?? "")
  const stages = stagesOf(instructions)
  const index = build.target === undefined ? stages.length - 1 : stages.findIndex(isNamed(build.target))
  // The build's arguments come last, so that they replace the defaults.
  const { base, ports } = settingsOfStage([...instructions, ...args], index)
  return { baseImage: base || undefined, ports }
}
