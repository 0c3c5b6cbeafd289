import { posix } from "node:path"
import { type Instruction, unquoted, variablesOf } from "./dockerfile.ts"

/** Its instructions begin with FROM. */
export type Stage = { readonly name: string | undefined; readonly instructions: readonly Instruction[] }

/** What a stage, with those that it derives from, declares about its image. The base image is not known. */
export type StageSettings = {
  readonly base: string
  readonly entrypoint: Instruction | undefined
  readonly command: Instruction | undefined
  readonly workingFolder: string
  readonly env: Readonly<Record<string, string>>
  readonly user: string | undefined
  /** The TCP ports that it exposes. */
  readonly ports: readonly number[]
  readonly exposesPort: boolean
  /** Absolute paths that VOLUME names, and those that it creates or sets a variable to. */
  readonly volumes: readonly string[]
  readonly folders: readonly string[]
}

export function stagesOf(instructions: readonly Instruction[]): readonly Stage[] {
  const starts = instructions.flatMap(({ keyword }, at) => (keyword === "FROM" ? at : []))
  return starts.map((at, i) => ({
    name: instructions[at]?.words[2],
    instructions: instructions.slice(at, starts[i + 1]),
  }))
}

export const isNamed =
  (name: string) =>
  (stage: Stage): boolean =>
    stage.name?.toLowerCase() === name.toLowerCase()

/** `at`: the number of the stage. Arguments have their defaults. */
export function settingsOfStage(instructions: readonly Instruction[], at: number): StageSettings {
  const own = inherited(stagesOf(instructions), at)
  const values = new Map<string, string>()
  const expanded = (word: string): string =>
    unquoted(word).replaceAll(/\$\{?(\w+)\}?/g, (whole, name: string) => values.get(name) ?? whole)
  for (const [name, value] of instructions.flatMap(variablesOf))
    if (value !== undefined) values.set(name, expanded(value).slice(0, 4_096))
  const all = (keyword: string): readonly Instruction[] => own.filter((one) => one.keyword === keyword)
  const workingFolder = posix.resolve(
    "/",
    ...all("WORKDIR").map(({ words: [folder = ""] }) => expanded(folder)),
  )
  const variables = all("ENV").flatMap(variablesOf)
  const env = Object.fromEntries(variables.map(([name, value = ""]) => [name, expanded(value)]))
  const created = all("RUN").flatMap(({ words }) =>
    [...words.join(" ").matchAll(/\bmkdir ([^&;|]+)/g)].flatMap(([, list = ""]) => list.trim().split(/\s+/)),
  )
  const named = Object.entries(env).flatMap(([name, value]) =>
    /(DIR|PATH|FOLDER|ROOT)$/.test(name) ? value : [],
  )
  const absolute = (paths: readonly string[]): readonly string[] =>
    paths.map((one) => posix.resolve(workingFolder, expanded(one))).filter((one) => !/[$:{*]/.test(one))
  return {
    base: expanded(own[0]?.words[0] ?? ""),
    entrypoint: all("ENTRYPOINT").at(-1),
    command: all("CMD").at(-1),
    workingFolder,
    env,
    user: all("USER").at(-1)?.words[0],
    ports: all("EXPOSE").flatMap(({ words }) =>
      words.flatMap((word) => Number(/^(\d+)(\/tcp)?$/.exec(expanded(word))?.[1]) || []),
    ),
    exposesPort: all("EXPOSE").length > 0,
    volumes: absolute(all("VOLUME").flatMap(({ words }) => words)),
    folders: absolute([...created, ...named]),
  }
}

function inherited(stages: readonly Stage[], at: number): readonly Instruction[] {
  const { instructions = [] } = stages[at] ?? {}
  const parent = stages.slice(0, Math.max(0, at)).findLastIndex(isNamed(instructions[0]?.words[0] ?? ""))
  return parent < 0 ? instructions : [...inherited(stages, parent), ...instructions]
}
