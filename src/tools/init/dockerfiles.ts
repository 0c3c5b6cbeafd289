import { posix } from "node:path"
import { type Instruction, parseDockerfile, unquoted, variablesOf } from "../../lib/dockerfile.ts"
import { isWithin } from "../../lib/file-trees.ts"
import type { Project } from "./project.ts"
import { wordsText } from "./shell-text.ts"
import { isTest } from "./source.ts"
import { serverName } from "./subfolders.ts"

/** What a Dockerfile declares about the image of one stage. Paths on this machine are relative to the root. */
export type Dockerfile = {
  readonly path: string
  readonly context: string
  /** Absent: the last stage. */
  readonly target: string | undefined
  /** The image that the stage derives from. */
  readonly base: string
  /** The sources of COPY and ADD that the repository has, and those that it lacks. */
  readonly copied: readonly string[]
  readonly missing: readonly string[]
  /** As shell text. */
  readonly entrypoint: string | undefined
  readonly command: string | undefined
  readonly workingFolder: string
  readonly env: Readonly<Record<string, string>>
  readonly exposesPort: boolean
  /** Absolute paths that VOLUME names, and those that it creates or sets a variable to. */
  readonly volumes: readonly string[]
  readonly folders: readonly string[]
}

const fileName =
  /(^|\/)((Docker|Container)file([._-][\w.-]+)?|[\w.-]+\.Dockerfile)$(?<!ignore|\.(md|j2|tmpl|template|in))/i
export const forDevelopment =
  /(^|[/._-])(dev|develop(ment)?|devcontainer|local|debug|tests?|testing|ci|e2e|github|gitpod)([/._-]|$)/i
export const forProduction = /prod|release|deploy|self.?host/i
const developmentCommand =
  /\b(run|yarn|pnpm|next|nuxt) (start:)?dev\b|nodemon|--reload|--watch|runserver|^air\b|\bng serve|^vite\b/
const servesFiles = /(^|\/)(nginx[\w-]*|httpd|caddy)(:|@|$)/

export const isForDevelopment = (command: string | undefined): boolean =>
  developmentCommand.test(command ?? "")
export const isFrontend = ({ base }: Dockerfile): boolean => servesFiles.test(base)

/** The Dockerfiles that build an application from the repository's files, the most likely for production first. */
export function dockerfilesOf(project: Project): readonly Dockerfile[] {
  const rank = (one: Dockerfile): number =>
    8 * Number(isDevelopmentImage(one)) +
    4 * Number(one.missing.length > 0) +
    3 * Number(isFrontend(one)) +
    2 * Number(!one.exposesPort) -
    2 * Number(forProduction.test(one.path)) -
    Number(serverName.test(posix.dirname(one.path))) +
    one.path.split("/").length / 2 +
    one.path.length / 100
  return project.files
    .filter((path) => fileName.test(path) && !isTest(path) && !/(^|\/)\.(devcontainer|github)\//.test(path))
    .map((path) => readDockerfile(project, path))
    .filter(
      (one) =>
        hasCode(one) &&
        (one.command ??
          one.entrypoint ??
          (one.exposesPort || /nginx|httpd|apache|caddy|tomcat|frankenphp/.test(one.base))),
    )
    .toSorted((a, b) => rank(a) - rank(b))
}

export const isDevelopmentImage = ({ path, target = "" }: Dockerfile): boolean =>
  forDevelopment.test(path) || forDevelopment.test(target)

/** An image that only configures a proxy or a database, or downloads a release, does not change with the code. */
export const hasCode = ({ copied, missing, base }: Dockerfile): boolean =>
  !/(^|\/)(postgres|postgis|mysql|mariadb|mongo|redis)(:|$)/.test(base) &&
  [...copied, ...missing].some(
    (source) =>
      !/\.(conf|sh|template|ini|sql|crt|key|pem)$|Caddyfile|(^|\/)(conf\.d|certs|ssl)\/?$/.test(source),
  )

type Choice = { readonly context?: string | undefined; readonly target?: string | undefined }

/** Without a `context`, it is the nearest folder that has what the file copies. Without a `target`, no stage for development. */
export function readDockerfile(project: Project, path: string, choice: Choice = {}): Dockerfile {
  const text = project.read(path) ?? ""
  const instructions = parseDockerfile(text)
  const stages = stagesOf(instructions)
  const last = stages.at(-1)
  const production = forDevelopment.test(last?.name ?? "")
    ? (stages.findLast(({ name }) => /prod|release|runner|runtime|final/i.test(name ?? "")) ?? last)
    : last
  const stage =
    stages.find(({ name }) => name !== undefined && name === choice.target?.toLowerCase()) ?? production
  const chain = chainOf(stage, stages)
  const own = chain.flatMap((one) => one.instructions)
  const values = new Map<string, string>()
  const expanded = (word: string): string =>
    unquoted(word).replaceAll(/\$\{?(\w+)\}?/g, (whole, name: string) => values.get(name) ?? whole)
  for (const [name, value] of instructions.flatMap(variablesOf))
    if (value !== undefined) values.set(name, expanded(value))
  const all = (keyword: string): readonly Instruction[] => own.filter((one) => one.keyword === keyword)
  const workingFolder = posix.resolve(
    "/",
    ...all("WORKDIR").map(({ words: [folder = ""] }) => expanded(folder)),
  )
  const lines = text.split(/\r?\n/)
  const commandOf = ({ line, words }: Instruction): string | undefined =>
    (/^\s*\w+\s*\[/.test(lines[line - 1] ?? "") ? wordsText(words) : words.join(" ")) || undefined
  const [entrypoint, command] = ["ENTRYPOINT", "CMD"].map((keyword) => all(keyword).map(commandOf).at(-1))
  const env = Object.fromEntries(
    all("ENV")
      .flatMap(variablesOf)
      .map(([name, value = ""]) => [name, expanded(value)]),
  )
  const created = all("RUN").flatMap(({ words }) =>
    [...words.join(" ").matchAll(/\bmkdir ([^&;|]+)/g)].flatMap(([, list = ""]) => list.trim().split(/\s+/)),
  )
  const named = Object.entries(env).flatMap(([name, value]) =>
    /(DIR|PATH|FOLDER|ROOT)$/.test(name) ? value : [],
  )
  const absolute = (paths: readonly string[]): readonly string[] =>
    paths.map((one) => posix.resolve(workingFolder, expanded(one))).filter((one) => !/[$:{*]/.test(one))
  return {
    path,
    ...sourcesOf(project, path, instructions, choice.context),
    target: stage === last ? undefined : stage?.name,
    base: expanded(chain[0]?.from ?? ""),
    entrypoint,
    command,
    workingFolder,
    env,
    exposesPort: all("EXPOSE").length > 0,
    volumes: absolute(all("VOLUME").flatMap(({ words }) => words)),
    folders: absolute([...created, ...named]),
  }
}

type Stage = {
  readonly from: string
  readonly name: string | undefined
  readonly instructions: Instruction[]
}

function stagesOf(instructions: readonly Instruction[]): readonly Stage[] {
  const stages: Stage[] = []
  for (const one of instructions)
    if (one.keyword === "FROM")
      stages.push({ from: one.words[0] ?? "", name: one.words[2]?.toLowerCase(), instructions: [] })
    else stages.at(-1)?.instructions.push(one)
  return stages
}

/** A stage, preceded by those that it derives from. */
function chainOf(stage: Stage | undefined, stages: readonly Stage[]): readonly Stage[] {
  if (!stage) return []
  const earlier = stages.slice(0, stages.indexOf(stage))
  return [
    ...chainOf(
      earlier.find(({ name }) => name === stage.from.toLowerCase()),
      earlier,
    ),
    stage,
  ]
}

function sourcesOf(
  { files }: Project,
  path: string,
  instructions: readonly Instruction[],
  given: string | undefined,
): Pick<Dockerfile, "context" | "copied" | "missing"> {
  const sources = instructions
    .filter(
      ({ keyword, flags, hasHeredoc }) =>
        /^(COPY|ADD)$/.test(keyword) && !hasHeredoc && !flags.some((flag) => flag.startsWith("--from")),
    )
    .flatMap(({ words }) => words.slice(0, -1).map(unquoted))
    .filter((source) => !source.includes("://"))
  const folders = posix.dirname(path).split("/")
  const parents =
    given === undefined
      ? [...folders.map((_, at) => folders.slice(0, folders.length - at).join("/")), "."]
      : [given]
  // A folder with little more than the Dockerfile is not what `COPY . .` means.
  const isBare = (folder: string): boolean =>
    given === undefined &&
    /(^|\/)\.?(docker|deploy|build|packaging|ci|ops|infra|contrib|container)/i.test(folder)
  const contexts = parents.map((context) => {
    const exists = (source: string): boolean => {
      // What precedes a pattern or a variable must exist.
      const fixed = posix.join(context, source.replace(/\/?[^/]*[*?[$].*/, ""), ".").replace(/\/$/, "")
      return fixed === "." || files.some((file) => isWithin(file, [fixed]))
    }
    return { context, copied: sources.filter(exists), missing: sources.filter((source) => !exists(source)) }
  })
  const rank = ({ context, missing }: (typeof contexts)[number]): number =>
    2 * missing.length + Number(isBare(context))
  return contexts.reduce((best, other) => (rank(other) < rank(best) ? other : best))
}
