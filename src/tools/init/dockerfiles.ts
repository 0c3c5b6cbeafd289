import { posix } from "node:path"
import { type Instruction, parseDockerfile, unquoted } from "../../lib/dockerfile.ts"
import { isNamed, type StageSettings, settingsOfStage, stagesOf } from "../../lib/dockerfile-stages.ts"
import { isWithin } from "../../lib/file-trees.ts"
import type { Project } from "./project.ts"
import { wordsText } from "./shell-text.ts"
import { isTest } from "./source.ts"
import { serverName } from "./subfolders.ts"

/** What a Dockerfile declares about the image of one stage. Paths on this machine are relative to the root. */
export type Dockerfile = Omit<StageSettings, "entrypoint" | "command"> & {
  readonly path: string
  readonly context: string
  /** Absent: the last stage. */
  readonly target: string | undefined
  /** The sources of COPY and ADD that the repository has, and those that it lacks. */
  readonly copied: readonly string[]
  readonly missing: readonly string[]
  /** As shell text. */
  readonly entrypoint: string | undefined
  readonly command: string | undefined
}

const fileName =
  /(^|\/)((Docker|Container)file([._-][\w.-]+)?|[\w.-]+\.Dockerfile)$(?<!ignore|\.(md|j2|tmpl|template|in))/i
export const forDevelopment =
  /(^|[/._-])(dev|develop(ment)?|devcontainer|local|debug|tests?|testing|ci|e2e|github|gitpod)([/._-]|$)/i
const forProduction = /prod|release|deploy|self.?host/i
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

/** Without a `context`, it is the nearest folder that has what the file copies. Without a `target`, no stage for development; an empty one is the last stage. */
export function readDockerfile(project: Project, path: string, choice: Choice = {}): Dockerfile {
  const text = project.read(path) ?? ""
  const instructions = parseDockerfile(text)
  const stages = stagesOf(instructions)
  const last = stages.length - 1
  const named = stages.findLastIndex(isNamed(choice.target ?? ""))
  const production = stages.findLastIndex(({ name = "" }) => /prod|release|runner|runtime|final/i.test(name))
  const at =
    named >= 0
      ? named
      : choice.target !== "" && forDevelopment.test(stages[last]?.name ?? "") && production >= 0
        ? production
        : last
  const settings = settingsOfStage(instructions, at)
  const commandOf = (one: Instruction | undefined): string | undefined =>
    (one &&
      (/^\s*\w+\s*\[/.test(text.split("\n")[one.line - 1] ?? "")
        ? wordsText(one.words)
        : one.words.join(" "))) ||
    undefined
  return {
    ...settings,
    ...sourcesOf(project, path, instructions, choice.context),
    path,
    target: at === last ? undefined : stages[at]?.name,
    entrypoint: commandOf(settings.entrypoint),
    command: commandOf(settings.command),
  }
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
