import { readdirSync, readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import ts from "typescript"

/** The files of a commit, by name. */
export type Files = Readonly<Record<string, string>>

/** The globals and imports that a program gets instead of the real ones. */
export type Environment = {
  readonly globals: Readonly<Record<string, unknown>>
  readonly imports: Readonly<Record<string, object>>
}

type Module = (...values: readonly unknown[]) => Promise<void>

const AsyncFunction = (async () => undefined).constructor as new (...source: readonly string[]) => Module
const requireBuiltin = createRequire(import.meta.url)
const compiled = new Map<string, Module>()

export const filesIn = (folder: string): Files =>
  Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]))

/** Runs a program with fresh module state. Only its entry may use top-level `await`. */
export function runProgram(files: Files, entry: string, { globals, imports }: Environment): void {
  const loaded = new Map<string, object>(Object.entries(imports))
  const require = (specifier: string): object => {
    const known = loaded.get(specifier)
    if (known) return known
    if (specifier.startsWith("node:")) return requireBuiltin(specifier)
    const source = files[specifier.slice("./".length)]
    if (source === undefined) throw new Error(`the replay has no module ${specifier}`)
    const exports = {}
    loaded.set(specifier, exports)
    void compile(source, Object.keys(globals))(exports, require, ...Object.values(globals))
    return exports
  }
  require(`./${entry}`)
}

function compile(source: string, globals: readonly string[]): Module {
  const compilerOptions = { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ESNext }
  const module =
    compiled.get(source) ??
    new AsyncFunction(
      "exports",
      "require",
      ...globals,
      ts.transpileModule(source.replaceAll("import.meta.url", '"file:///"'), { compilerOptions }).outputText,
    )
  compiled.set(source, module)
  return module
}
