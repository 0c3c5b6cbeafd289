/** Bundles the modules that must be single files. Everything else loads its libraries from node_modules. */
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { build } from "rolldown"
import { licenceNotice } from "./image/libraries.ts"

const root = dirname(import.meta.dirname)

function notices({ moduleIds }: { readonly moduleIds: readonly string[] }): string {
  const folders = new Set(moduleIds.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []))
  return `/*!\n${[...folders].map(licenceNotice).join("\n").replaceAll("*/", "* /")}\n*/`
}

// Builds copy the server of static sites into their artifacts.
await build({
  cwd: root,
  platform: "node",
  input: "src/agent/static-site/server.ts",
  output: { file: "dist/src/agent/static-site/server.bundle.mjs", banner: notices },
  // The library depd uses eval.
  checks: { eval: false },
})

// Remote commands start faster with it.
await build({
  cwd: root,
  platform: "node",
  input: "src/cli/remote/command-table.ts",
  output: { file: "dist/src/cli/remote/command-table.js", banner: notices },
})

// TypeBox consists of about 700 modules, which nearly every process would load one by one.
const typebox = join(root, "dist/src/typebox")
await build({
  cwd: root,
  platform: "node",
  input: { index: "typebox", system: "typebox/system", value: "typebox/value" },
  output: { dir: typebox, banner: notices },
})
for (const file of globSync("dist/{src,web}/**/*.js", { cwd: root }).map((name) => join(root, name))) {
  const code = readFileSync(file, "utf8")
  const linked = code.replaceAll(
    / from "typebox(?:\/(\w+))?";$/gm,
    (_, entry = "index") => ` from "./${relative(dirname(file), typebox)}/${entry}.js";`,
  )
  if (linked !== code) writeFileSync(file, linked)
}
