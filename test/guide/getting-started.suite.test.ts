import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { it, onTestFinished } from "vitest"
import { removeFolder, temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { PageShell } from "./page-shell.ts"
import { stepsOf } from "./read-page.ts"

it("the commands of docs/start/getting-started.md print what the page shows", async () => {
  const dir = temporaryFolder("immunity-guide")
  onTestFinished(() => removeFolder(dir))
  const shell = new PageShell({ dir, env: readerEnvironment(dir) })
  onTestFinished(() => shell.end())
  await shell.follow(stepsOf(readFileSync("docs/start/getting-started.md", "utf8")))
})

/** Replaces the clone of the page by the published package, since not every machine can reach its Git host. */
function mirrorOf(dir: string, name: string): string {
  const folder = join(dir, "git-host", name)
  mkdirSync(folder, { recursive: true })
  const run = (program: string, ...args: readonly string[]) =>
    execFileSync(program, args, { cwd: folder, encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim()
  const packed = run("npm", "pack", `${name}@14.1.1`, "--silent")
  run("tar", "-x", "-f", packed, "--strip-components=1")
  rmSync(join(folder, packed))
  run("git", "init", "--quiet", "--initial-branch=master")
  run("git", "add", "--all")
  run("git", "-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "--quiet", "-m", "Release")
  return join(dir, "git-host/")
}

/** The environment of a reader, with `immunity` on the PATH and an identity for git. */
function readerEnvironment(dir: string): NodeJS.ProcessEnv {
  const gitHost = mirrorOf(dir, "http-server")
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
    GIT_CONFIG_COUNT: "1",
    GIT_CONFIG_KEY_0: `url.${gitHost}.insteadOf`,
    GIT_CONFIG_VALUE_0: "https://github.com/http-party/",
  }
}
