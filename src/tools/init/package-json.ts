import { type Static, Type } from "typebox"
import { Value } from "typebox/value"
import { errorText } from "../../lib/error-text.ts"
import type { Project } from "./project.ts"

const words = Type.Record(Type.String(), Type.String())
const Package = Type.Partial(
  Type.Object({
    name: Type.String(),
    packageManager: Type.String(),
    main: Type.String(),
    bin: Type.Union([Type.String(), words]),
    engines: words,
    scripts: words,
    dependencies: words,
    devDependencies: words,
  }),
)
export type Package = Static<typeof Package>

const parse = (text: string): unknown => JSON.parse(text.replace(/^\uFEFF/, ""))

/** Fields of an unexpected type, such as `"main": false`, are left out. */
export function readPackage(project: Project, file = "package.json"): Package | undefined {
  try {
    const entries = Object.entries(parse(project.read(file) ?? "") as object)
    return Object.fromEntries(entries.filter(([key, value]) => Value.Check(Package, { [key]: value })))
  } catch {
    return undefined
  }
}

/** Why the project's package.json cannot be read; undefined if it can, or if there is none. */
export function packageProblem(project: Project): string | undefined {
  try {
    parse(project.read("package.json") ?? "{}")
    return undefined
  } catch (error) {
    return errorText(error)
  }
}

export const dependenciesOf = (manifest: Package | undefined): Readonly<Record<string, string>> => ({
  ...manifest?.dependencies,
  ...manifest?.devDependencies,
})

/** As on Heroku, `heroku-postbuild` replaces `build`. */
export const buildScriptOf = (manifest: Package | undefined): string | undefined =>
  ["heroku-postbuild", "build"].find((name) => manifest?.scripts?.[name] !== undefined)
