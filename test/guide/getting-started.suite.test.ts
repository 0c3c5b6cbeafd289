import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { it, onTestFinished } from "vitest"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { PageShell } from "./page-shell.ts"
import { stepsOf } from "./read-page.ts"

it("the commands of docs/start/getting-started.md print what the page shows", async () => {
  const dir = temporaryFolder("immunity-guide")
  onTestFinished(() => removeFolder(dir))
  const here = { "~/immunity": resolve("."), "~/notes": join(dir, "notes") }
  const shell = new PageShell({ dir, env: readerEnvironment(dir), here })
  onTestFinished(() => shell.end())
  await shell.follow(stepsOf(readFileSync("docs/start/getting-started.md", "utf8")))
})

/** The environment of a reader, with `immunity` on the PATH and an identity for git. */
function readerEnvironment(dir: string): NodeJS.ProcessEnv {
  const programs = join(dir, "bin")
  mkdirSync(programs)
  writeFileSync(join(programs, "immunity"), `#!/bin/sh\nexec '${resolve("bin/immunity")}' "$@"\n`, {
    mode: 0o755,
  })
  const roles = { AUTHOR: "Ana", COMMITTER: "Ana" }
  return {
    ...process.env,
    PATH: `${programs}:${process.env.PATH}`,
    XDG_STATE_HOME: join(dir, "state"),
    ...Object.fromEntries(
      Object.entries(roles).flatMap(([role, name]) => [
        [`GIT_${role}_NAME`, name],
        [`GIT_${role}_EMAIL`, `${name.toLowerCase()}@example.com`],
      ]),
    ),
  }
}
