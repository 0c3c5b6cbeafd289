/** Bundles the two modules that must be single files. Everything else loads its libraries from node_modules. */
import { dirname } from "node:path"
import { build } from "rolldown"
import { licenceNotice } from "./image/libraries.ts"

function notices({ moduleIds }: { readonly moduleIds: readonly string[] }): string {
  const folders = new Set(moduleIds.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []))
  return `/*!\n${[...folders].map(licenceNotice).join("\n").replaceAll("*/", "* /")}\n*/`
}

// Builds copy the server of static sites into their artifacts.
await build({
  cwd: dirname(import.meta.dirname),
  platform: "node",
  input: "src/agent/static-site/server.ts",
  output: { file: "dist/src/agent/static-site/server.bundle.mjs", banner: notices },
  // The library depd uses eval.
  checks: { eval: false },
})

// Remote commands start faster with it.
await build({
  cwd: dirname(import.meta.dirname),
  platform: "node",
  input: "src/cli/remote/command-table.ts",
  output: { file: "dist/src/cli/remote/command-table.js", banner: notices },
})
