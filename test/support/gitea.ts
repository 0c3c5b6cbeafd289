import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { chownSync, copyFileSync, existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { fetchedPrograms } from "./fetched.ts"

const fetched = join(fetchedPrograms("gitea", "IMMUNITY_GITEA"), "gitea")

/** Gitea refuses to run as root. */
const nobody = 65_534
const user = process.getuid?.() === 0 ? { uid: nobody, gid: nobody } : {}

/** A real Gitea in its own folder with the user `ana`; undefined, with a message, when it is not installed. */
export async function realGitea(dir: string) {
  if (!existsSync(fetched)) {
    process.stderr.write("SKIPPED, there is no Gitea here (scripts/setup.sh tests fetches it)\n")
    return undefined
  }
  const [port = 0] = await freePorts(1)
  const url = `http://127.0.0.1:${port}`
  mkdirSync(dir)
  // Its user cannot enter the cache of root.
  const program = join(dir, "gitea")
  copyFileSync(fetched, program)
  const config = join(dir, "app.ini")
  writeFileSync(
    config,
    `WORK_PATH = ${dir}
RUN_USER = ${user.uid === undefined ? (process.env.USER ?? "") : "nobody"}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = ${url}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
SECRET_KEY = tests
[webhook]
ALLOWED_HOST_LIST = loopback
[log]
MODE = file
`,
  )
  if (user.uid !== undefined) for (const path of [dir, config]) chownSync(path, nobody, nobody)
  const env = { HOME: dir, USER: "nobody", PATH: process.env.PATH ?? "", GITEA_WORK_DIR: dir }
  const options = { ...user, env, cwd: dir }
  execFileSync(program, ["migrate", "--config", config], { ...options, stdio: "ignore" })
  const created = execFileSync(
    program,
    [
      ...["admin", "user", "create", "--config", config, "--username", "ana", "--random-password"],
      ...["--email", "ana@example.com", "--admin", "--must-change-password=false", "--access-token"],
    ],
    { ...options, encoding: "utf8" },
  )
  const token = /token was successfully created\D*([0-9a-f]{40})/.exec(created)?.[1] ?? ""
  const running: ChildProcess = spawn(program, ["web", "--config", config], { ...options, stdio: "ignore" })
  const send = async <T>(method: string, path: string, body?: object): Promise<T> => {
    const response = await fetch(`${url}/api/v1/${path}`, {
      method,
      headers: { authorization: `token ${token}`, "content-type": "application/json" },
      ...(body ? { body: JSON.stringify(body) } : {}),
    })
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`)
    return (await response.json()) as T
  }
  await until("Gitea", () => send("GET", "version"))
  return {
    url,
    token,
    call: send,
    /** The address of a repository for `git push`. */
    remote: (name: string) => `http://ana:${token}@127.0.0.1:${port}/ana/${name}.git`,
    stop: () =>
      new Promise<void>((resolve) => {
        running.once("exit", () => resolve())
        running.kill("SIGKILL")
      }),
  }
}
