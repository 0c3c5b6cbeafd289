import { spawnSync } from "node:child_process"
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../src/testing/folders.ts"

// `npm run check` applies these rules to the real source.
it("the rules for layers find a forbidden import", () => {
  const folder = testFolder()
  const files = {
    "src/core/model/planted.ts": 'import "node:fs"\nimport "../../store/store.ts"\n',
    "src/store/store.ts": "export {}\n",
  }
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  copyFileSync("tsconfig.json", join(folder, "tsconfig.json"))
  const args = ["--config", resolve(".dependency-cruiser.cjs"), "--output-type", "err", "src"]
  const { status, stdout } = spawnSync(resolve("node_modules/.bin/depcruise"), args, {
    cwd: folder,
    encoding: "utf8",
  })
  expect(stdout).toContain("layer:src/core/")
  expect(stdout).toContain("core-has-no-dependencies")
  expect(status).not.toBe(0)
})
