/** Bundles the server of static sites into one file, which builds copy into their artifacts. */
import { dirname } from "node:path"
import { build } from "rolldown"

await build({
  cwd: dirname(import.meta.dirname),
  platform: "node",
  input: "src/agent/static-site/server.ts",
  output: { file: "dist/src/agent/static-site/server.bundle.mjs" },
  // The library depd uses eval.
  checks: { eval: false },
})
