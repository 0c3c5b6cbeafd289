import { execFileSync } from "node:child_process"
import { cpSync, existsSync, mkdtempSync, rmSync } from "node:fs"
import { homedir, tmpdir } from "node:os"
import { delimiter, isAbsolute, join } from "node:path"

/**
 * Merges `files` into one document whose variables are not replaced, or returns undefined.
 * `needed` also lists the files that they include or extend.
 */
export type Resolver = (files: readonly string[], needed: readonly string[]) => string | undefined

const timeoutMs = 10_000
const command = [
  ...["--project-name", "immunity", "--profile", "*", "config", "--format", "json", "--no-interpolate"],
  ...["--no-env-resolution", "--no-consistency", "--no-normalize", "--no-path-resolution"],
]

/**
 * Uses this machine's Compose for the project in a folder. Compose runs without variables and on a copy of
 * the needed files, because it reads the .env file beside an included file whatever its options say.
 */
export const installedCompose =
  (folder: string, program = findCompose()): Resolver =>
  (files, needed) => {
    if (!program) return undefined
    let copy: string | undefined
    try {
      copy = mkdtempSync(join(tmpdir(), "immunity-compose-"))
      for (const file of new Set(needed)) cpSync(join(folder, file), join(copy, file), { dereference: true })
      return execFileSync(program, [...files.map((file) => `--file=./${file}`), ...command], {
        cwd: copy,
        env: {},
        encoding: "utf8",
        timeout: timeoutMs,
        killSignal: "SIGKILL",
        stdio: ["ignore", "pipe", "ignore"],
      })
    } catch {
      return undefined
    } finally {
      if (copy) rmSync(copy, { recursive: true, force: true })
    }
  }

/** The plugin that implements `docker compose` can also run without Docker. */
const findCompose = (): string | undefined =>
  [
    join(process.env.DOCKER_CONFIG ?? join(homedir(), ".docker"), "cli-plugins"),
    ...["local/lib", "local/libexec", "lib", "libexec"].map((lib) => `/usr/${lib}/docker/cli-plugins`),
    ...(process.env.PATH ?? "").split(delimiter),
  ]
    .map((folder) => join(folder, "docker-compose"))
    .find((path) => isAbsolute(path) && existsSync(path))
