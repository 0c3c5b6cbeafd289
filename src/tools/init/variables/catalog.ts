import { readEnvFile } from "../../../config/compose/env-files.ts"
import { isReservedVariable } from "../../../core/releases/job-variables.ts"
import type { Plan } from "../plan.ts"
import type { Project } from "../project.ts"
import { isSource, isTest } from "../source.ts"
import { type Read, readsIn } from "./reads.ts"

/** An environment variable, as a project's files describe it. */
export type Variable = {
  readonly name: string
  /** From an example file, or else the default in the code. */
  readonly example: string | undefined
  /** Many of the project's variables begin with the same word as this one, so that names the application. */
  readonly hasOwnPrefix?: boolean
  /** An image sets it. If it is a secret, that value is as public as a default in the code. */
  readonly isPreset?: boolean
  /** The file that documents it. */
  readonly documentedIn: string | undefined
  /** A committed `.env` gives it a value in every deployment. */
  readonly isCommitted: boolean
  /** `required`: no place that reads it has a default or checks for it. `unknown`: the code only mentions it. */
  readonly use: "required" | "optional" | "unknown" | "none"
  readonly reads: readonly Read[]
}

export type Catalog = readonly Variable[]

export const envFile =
  /(^|\/)(\.env([._-][\w.-]+|rc)?|[\w.-]+\.env|\.?env[._-](example|sample|template|dist))$/i
const settingsFile =
  /\.prisma$|(^|\/)application[\w-]*\.(ya?ml|properties)$|(^|\/)config\/[\w/.-]+\.(ya?ml|json)$|(^|\/)ormconfig\.json$/
const forDevelopment =
  /(^|[/._-])(dev|development|local|tests?|testing|ci|e2e|cypress|playwright|jest|vitest|seeds?|seeders?)[/._-](?!(example|sample|template)$)|\.(test|testing|ci)$/
/** Variables of the platform, of a hosting provider or of a tool. */
const notConfiguration =
  /^(NODE_(ENV|OPTIONS|PATH|APP_INSTANCE)|CI|TZ|PWD|DEV|PROD|MODE|SSR|DYNO|HOSTNAME|ANALYZE|NEXT_(RUNTIME|PHASE)|FLASK_(APP|RUN_\w+)|DJANGO_SETTINGS_MODULE|SKIP_ENV_VALIDATION)$|^(VERCEL|NETLIFY|RENDER|RAILWAY|FLY|HEROKU|COMPOSE|PYTHON|NPM|npm|BUNDLE)(_|$)/

/** The variables that a project reads or documents. */
export function catalogOf(project: Project, { preset = [] }: Partial<Plan> = {}): Catalog {
  const files = project.files.filter((file) => !isTest(file) && !/(^|\/)(\.|site-)packages\//.test(file))
  const texts = files
    .filter((file) => (isSource(file) || settingsFile.test(file)) && !forDevelopment.test(file))
    .map((file) => project.read(file) ?? "")
  const reads = Map.groupBy(texts.flatMap(readsIn), ({ name }) => name)
  const mentioned = new Set(texts.flatMap((text) => text.match(/\b[A-Z][A-Z\d_]{1,80}\b/g) ?? []))
  const examples = Map.groupBy(examplesIn(project, files), ({ name }) => name)
  const names = [...new Set([...examples.keys(), ...reads.keys()])]
  const byPrefix = Map.groupBy(names, (name) => name.split("_")[0])
  return names
    .filter((name) => /^[A-Za-z]\w*$/.test(name) && !isReservedVariable(name) && !notConfiguration.test(name))
    .map((name) => {
      const [own, documented] = [reads.get(name) ?? [], examples.get(name) ?? []]
      // Where an example file leaves a variable empty, a README's value turns on a feature, such as sign-in by a header.
      const listed = documented.filter(({ file }) => !isReadme(file))
      const values = [
        ...(listed.length > 0 ? listed : documented).map(({ value }) => value),
        ...own.map(({ fallback }) => fallback),
      ]
      const useByReads = own.some(({ isOptional }) => isOptional) ? "optional" : "required"
      return {
        name,
        example: values.find(Boolean),
        hasOwnPrefix: (byPrefix.get(name.split("_")[0])?.length ?? 0) > Math.max(4, names.length / 2),
        isPreset: preset.includes(name),
        documentedIn: documented[0]?.file,
        isCommitted: documented.some(
          ({ file, value }) => /(^|\/)\.env(\.production)?$/.test(file) && value !== "",
        ),
        use: own.length > 0 ? useByReads : mentioned.has(name) ? "unknown" : "none",
        reads: own,
      }
    })
}

export const variableNamed = (catalog: Catalog, name: string): Variable =>
  catalog.find((variable) => variable.name === name) ?? {
    name,
    example: undefined,
    documentedIn: undefined,
    isCommitted: false,
    use: "required",
    reads: [],
  }

const assignment = /^[ \t]*(export )?[A-Z][A-Z\d_]+ ?=[^\n`]*$/gm

type Example = { readonly name: string; readonly value: string; readonly file: string }

const isReadme = (file: string): boolean => /^(\w+\/)?README\.md$/i.test(file)

function examplesIn(project: Project, files: readonly string[]): readonly Example[] {
  const rank = (file: string): number => 2 * Number(isReadme(file)) - Number(file.includes("prod"))
  // A README explains some values in parentheses.
  const read = (file: string): string | undefined =>
    isReadme(file)
      ? project
          .read(file)
          ?.match(assignment)
          ?.join("\n")
          .replaceAll(/ ?\(.*/g, "")
      : project.read(file)
  return files
    .filter((file) => (envFile.test(file) || isReadme(file)) && !/\b(test|testing|ci|e2e)\b/.test(file))
    .toSorted((a, b) => rank(a) - rank(b) || a.length - b.length)
    .flatMap((file) =>
      [...readEnvFile({ ...project, read }, file)].map(([name, { text, unset }]) => ({
        name,
        value: unset.length > 0 && !text.includes("://") ? "" : text,
        file,
      })),
    )
}
