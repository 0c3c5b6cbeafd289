import { execFileSync } from "node:child_process"
import { lstatSync, mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { foldersAbove } from "../../../config/compose/paths.ts"
import { keptByGit, type Project } from "../project.ts"
import { envFile } from "../variables/catalog.ts"

const hostSetting =
  /^(\s*(?:export\s+)?\w*(?:DB|DATABASE|PG|POSTGRES|SQL|REDIS|MONGO)\w*(?:HOST|HOSTNAME|SERVER|SOCKET)\s*[=:]).*/i
const serviceUrl =
  /(?<![\w+])((?!https?:|wss?:|file:|sqlite)[\w+]{1,30}:\/\/|\w{1,10}:\/\/(?=[^\s/]*@))[^\s/"']+/gi
const password = /^\s*(export\s+)?\w*(DB|DATABASE|PG|POSTGRES|SQL|REDIS|MONGO)\w*(PASS|PWD)/i

/** An error that names this host shows that a committed file has overridden a variable. */
export const committedHost = "committed-env-file.invalid"

/** A build has the network, so no line may lead it to a database. */
const withoutConnections = (env: string): string =>
  env
    .split(/\r\n?|\n/)
    .filter((line) => !password.test(line))
    .map((line) =>
      line.replace(hostSetting, `$1${committedHost}`).replaceAll(serviceUrl, `$1nobody@${committedHost}`),
    )
    .join("\n")

/**
 * Packs the files that a commit would contain now, and returns the path of the archive. They have the modes that
 * `git archive` gives them, because an image's layers are reused only for equal ones.
 */
export function archiveSource(
  folder: string,
  project: Project,
  into: string,
  { hidesDatabases }: { readonly hidesDatabases: boolean },
): string {
  const [archive, edited] = [join(into, "source.tar"), join(into, "env-files")]
  const files = (keptByGit(folder) ?? project.files).filter((file) =>
    lstatSync(join(folder, file), { throwIfNoEntry: false }),
  )
  const tar = (mode: readonly string[], from: string, names: readonly string[]): void =>
    void execFileSync(
      "tar",
      [...mode, "-f", archive, "-C", from, ...gitModes, "--exclude=.git", "--null", "-T", "-"],
      {
        input: names.map((name) => `./${name}\0`).join(""),
        stdio: ["pipe", "ignore", "pipe"],
      },
    )
  const isEdited = (file: string): boolean => hidesDatabases && envFile.test(file)
  tar(["-c", "--no-recursion"], folder, [...new Set(files.flatMap(foldersAbove))])
  tar(
    ["-r"],
    folder,
    files.filter((file) => !isEdited(file)),
  )
  const envFiles = files.filter(isEdited)
  for (const file of envFiles) {
    mkdirSync(dirname(join(edited, file)), { recursive: true })
    writeFileSync(join(edited, file), withoutConnections(project.read(file) ?? ""))
  }
  if (envFiles.length > 0) tar(["-r"], edited, envFiles)
  return archive
}

/** Only GNU tar has this option. */
const gitModes = process.platform === "linux" ? ["--mode=a=rX,ug+w,a-s"] : []
