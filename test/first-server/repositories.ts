import { execFileSync } from "node:child_process"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { postgresVersion } from "./images.ts"
import type { Network } from "./network.ts"

/**
 * Pushes a fixture to a repository of `team`, and returns a function that runs commands in the developer's clone. It is
 * private, unless it adds to the fixture `base`.
 */
export async function publishRepository(name: string, dir: string, { gitea }: Network, base?: string) {
  await gitea.call("POST", "orgs/team/repos", { name, private: base === undefined, default_branch: "main" })
  const cwd = join(dir, name)
  for (const fixture of [base ?? [], name].flat())
    cpSync(join("test/fixtures/first-server", fixture), cwd, { recursive: true })
  const inClone = (commands: string) =>
    execFileSync("bash", ["-ec", commands], { cwd, encoding: "utf8", stdio: "pipe" }).trim()
  inClone(`find . -name compose.yaml -exec sed -i 's/postgres:15/postgres:${postgresVersion}/' {} +
    git init -b main && git config user.name Tester && git config user.email tester@example.com
    git add . && git commit -m "Add the application"
    git remote add origin ${gitea.remote(name).replace(`/ana/${name}`, `/team/${name}`)} && git push -u origin main`)
  return inClone
}
