/**
 * Bundles each library of the built program into one file of `dist/node_modules`: without that, reading a
 * thousand small files takes most of the time of a start.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs"
import { dirname, join } from "node:path"
import { rolldown } from "rolldown"

const root = dirname(import.meta.dirname)
const dist = join(root, "dist")
const out = join(dist, "node_modules")
/**
 * Built aside, so that `out` always holds whole libraries, also during a build and after an interrupted one.
 */
const made = join(dist, `.libraries-${process.pid}`)
const { devDependencies: libraries } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
  readonly devDependencies: Readonly<Record<string, string>>
}

/** Playwright locates its files at run time, so the ones that drive a browser are copied instead of bundled. */
const playwright = "playwright-core"
const playwrightFiles: readonly string[] = [
  "LICENSE",
  "NOTICE",
  "ThirdPartyNotices.txt",
  "package.json",
  "browsers.json",
  "index.js",
  "index.mjs",
  "lib/bootstrap.js",
  "lib/coreBundle.js",
  "lib/utilsBundle.js",
  "lib/utilsBundle.js.LICENSE",
]

const libraryOf = (specifier: string): string =>
  specifier
    .split("/")
    .slice(0, specifier.startsWith("@") ? 2 : 1)
    .join("/")
const subpathOf = (specifier: string): string => specifier.slice(libraryOf(specifier).length)
const entryOf = (specifier: string): string => libraryOf(specifier) + (subpathOf(specifier) || "/index")

/** The library imports of the built programs, as written there. */
function importedSpecifiers(): readonly string[] {
  const found = new Set<string>()
  for (const folder of ["src", "web", "bench"]) {
    for (const file of readdirSync(join(dist, folder), { recursive: true, encoding: "utf8" })) {
      if (!file.endsWith(".js")) continue
      const text = readFileSync(join(dist, folder, file), "utf8")
      for (const [, specifier = ""] of text.matchAll(/\b(?:from|import\()\s*"([^".][^"]*)"/g))
        if (libraryOf(specifier) in libraries && specifier !== playwright) found.add(specifier)
    }
  }
  return [...found].sort()
}

/** Exports the names that Node gives to an import of the library, also for CommonJS. */
async function facadeOf(specifier: string): Promise<string> {
  const library = await import(specifier).catch((error: unknown) => {
    throw new Error(`${specifier} cannot be loaded: is it installed? npm run setup does that`, {
      cause: error,
    })
  })
  const names = Object.keys(library).filter((name) => /^[\w$]+$/.test(name))
  return `export { ${names.join(", ")} } from ${JSON.stringify(specifier)}`
}

const specifiers = importedSpecifiers()
const facades = new Map<string, string>(
  await Promise.all(
    specifiers.map(async (specifier) => [`facade:${specifier}`, await facadeOf(specifier)] as const),
  ),
)
await using bundle = await rolldown({
  cwd: root,
  platform: "node",
  input: Object.fromEntries(specifiers.map((specifier) => [entryOf(specifier), `facade:${specifier}`])),
  // pg imports it optionally, and we do not use it.
  external: ["pg-native"],
  plugins: [
    {
      name: "facades",
      resolveId: (id) => (facades.has(id) ? id : undefined),
      load: (id) => facades.get(id),
    },
  ],
})
// Remove the folders of interrupted builds.
for (const name of readdirSync(dist))
  if (name.startsWith(".libraries-")) rmSync(join(dist, name), { recursive: true, force: true })
await bundle.write({
  dir: made,
  entryFileNames: "[name].js",
  chunkFileNames: ".shared/[name]-[hash].js",
  // Without blanks and comments; names stay, for stack traces.
  minify: { compress: false, mangle: false, codegen: true },
})

for (const library of new Set(specifiers.map(libraryOf))) {
  const own = specifiers.filter((specifier) => libraryOf(specifier) === library)
  const exports = Object.fromEntries(
    own.map((specifier) => [`.${subpathOf(specifier)}`, `.${subpathOf(specifier) || "/index"}.js`]),
  )
  mkdirSync(join(made, library), { recursive: true })
  writeFileSync(
    join(made, library, "package.json"),
    JSON.stringify({ name: library, type: "module", exports }),
  )
}
for (const file of playwrightFiles)
  cpSync(join(root, "node_modules", playwright, file), join(made, playwright, file))
if (existsSync(out)) renameSync(out, `${made}-before`)
renameSync(made, out)
rmSync(`${made}-before`, { recursive: true, force: true })
