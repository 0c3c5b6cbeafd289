import { type Instruction, parseDockerfile, unquoted, variablesOf } from "../../lib/dockerfile.ts"
import type { ImageSpec } from "../../ports/containers.ts"

/** An image that the engine has. `names`: its tags and registry digests. */
export type LocalImage = {
  readonly names: readonly string[]
  readonly env: readonly string[]
  readonly onBuild: readonly string[]
}

type Build = {
  readonly file: string
  readonly network: ImageSpec["network"]
  readonly args: Readonly<Record<string, string>>
  readonly findImage: (reference: string) => Promise<LocalImage | undefined>
}

/** All values that each variable has had. Engines differ in their scoping, so every one of them is checked. */
type Values = Map<string, readonly string[]>

/** Stands for text that only the engine can work out. */
export const unknown = "\0"
const maxValues = 200
const releaseName = /^localhost\/immunity-[0-9a-f]{12}\b/
/** With these, Podman reads an image from the server's files or from another store. */
const transport = /^(dir|oci|oci-archive|docker-archive|docker-daemon|containers-storage|ostree|sif|tarball):/

/** Throws if a Dockerfile reaches beyond its build. The engine's own network setting applies only to `RUN`. */
export async function checkIsolation(instructions: readonly Instruction[], build: Build): Promise<void> {
  const values: Values = new Map(Object.entries(build.args).map(([name, value]) => [name, [value]]))
  const assign = (name: string, more: readonly string[]): void =>
    void values.set(name, [...new Set([...(values.get(name) ?? []), ...more])])
  const stages = new Set(["scratch"])
  let current: readonly string[] = []
  let count = 0
  const queue = [...instructions]
  for (let instruction = queue.shift(); instruction; instruction = queue.shift()) {
    const { keyword, words, line } = instruction
    const refusal = (because: string): Error => new Error(`${build.file}, line ${line}: ${because}`)
    for (const [name, value = ""] of variablesOf(instruction)) assign(name, expand(value, values))
    const use = build.network === "none" ? networkUse(instruction, values) : undefined
    if (use)
      throw refusal(`${use}, but build.network is none; set it to allowed, or commit the file and use COPY`)
    if (keyword === "FROM") {
      for (const name of current) stages.add(name)
      current = [String(count++), ...words.slice(2).map((name) => name.toLowerCase())]
    }
    for (const reference of imagesOf(instruction, values)) {
      const isIndex = /^\d+$/.test(reference)
      if (stages.has(reference.toLowerCase()) && !(isIndex && keyword === "FROM")) continue
      const image = await build.findImage(reference)
      const problem = imageProblem(reference, image)
      if (problem) throw refusal(problem)
      if (keyword !== "FROM" || !image) continue
      for (const [name = "", ...value] of image.env.map((one) => one.split("=")))
        assign(name, [value.join("=")])
      const triggers = image.onBuild.flatMap(parseDockerfile).filter((one) => one.keyword !== "FROM")
      queue.unshift(...triggers.map((one) => ({ ...one, line })))
    }
  }
}

function networkUse(instruction: Instruction, values: Values): string | undefined {
  if (flagValues(instruction, "network", values).some((mode) => mode !== "none" && mode !== "default"))
    return "RUN --network asks for a network"
  const sources = instruction.keyword === "ADD" ? instruction.words.slice(0, -1) : []
  const isRemote = (source: string): boolean =>
    /^\s*([a-z+]+:\/\/|[\w.-]+@[\w.-]+:)/i.test(source) ||
    (source.includes(unknown) && /^([a-z+]*|.*[:@].*)$/i.test(source.split(unknown)[0] ?? ""))
  return sources.flatMap((word) => expand(word, values)).some(isRemote)
    ? "ADD may download its source"
    : undefined
}

/** The images and stages that an instruction may read. */
export const imagesOf = (instruction: Instruction, values: Values): readonly string[] => [
  ...(instruction.keyword === "FROM" ? expand(instruction.words[0] ?? "", values) : []),
  ...flagValues(instruction, "from", values),
  ...flagValues(instruction, "mount", values)
    .flatMap((mount) => mount.split(","))
    .flatMap((option) => /^from=(.*)/i.exec(option)?.[1] ?? []),
]

export function imageProblem(reference: string, image: LocalImage | undefined): string | undefined {
  const [known = ""] = reference.split(unknown)
  if (transport.test(known))
    return `${known} is read from the server, outside the build context; use an image from a registry`
  if (releaseName.test(known) || image?.names.every((name) => releaseName.test(name)))
    return `${known} is a release or an untagged image on this server, and may belong to another application; to share it, give it a name with "docker tag" or "podman tag" and use that name`
  if (known !== reference && !/^(?!sha256:).+:/.test(known))
    return "the name of the image cannot be determined before the build; write it out, or use a plain $VARIABLE"
  return undefined
}

const flagValues = ({ flags }: Instruction, name: string, values: Values): readonly string[] =>
  flags
    .map(unquoted)
    .filter((flag) => flag.startsWith(`--${name}=`))
    .flatMap((flag) => expand(flag.slice(name.length + 3), values))

/** The texts that a word may stand for. */
export function expand(word: string, values: Values): readonly string[] {
  return word.split(/(\$\w+|\$\{(?:[^{}]|\{[^{}]*\})*\})/).reduce<readonly string[]>(
    (starts, part) => {
      const ends = part.includes("$") ? substitute(part, values) : [unquoted(part)]
      const all = [...new Set(starts.flatMap((start) => ends.map((end) => start + end)))]
      return all.length > maxValues || all.some(({ length }) => length > 4_096) ? [unknown] : all
    },
    [""],
  )
}

function substitute(variable: string, values: Values): readonly string[] {
  const [, name, operator, other = ""] =
    /^\$(\w+)$/.exec(variable) ?? /^\$\{(\w+)(?::?([-+?])(.*))?\}$/.exec(variable) ?? []
  if (name === undefined) return [unknown]
  const own = values.get(name) ?? [""]
  if (operator === "+") return ["", ...expand(other, values)]
  return operator === "-" ? [...own, ...expand(other, values)] : own
}
