import { posix } from "node:path"
import { isWithin } from "../../lib/file-trees.ts"
import { guessFor } from "./detect.ts"
import { notesOnDjangoLogging } from "./django-project.ts"
import type { Dockerfile } from "./dockerfiles.ts"
import { holdsOnlyUploads, uploads, withUploadFolders } from "./folders.ts"
import { inSubfolder, type Plan, type Step, union } from "./plan.ts"
import { below, type Project } from "./project.ts"
import { withTrustInRouter } from "./python-servers.ts"
import { pathText } from "./shell-text.ts"
import { attributed } from "./sources.ts"
import { envFile } from "./variables/catalog.ts"

const copiedDockerfile = "Dockerfile.immunity"
const buildResult = /(^|\/)(target|build|dist|out|bin|\.next|\.output)(\/|$)|\.[jw]ar$|^\$\{?JAR/

/** The plan that builds a Dockerfile and runs the image as it says. */
export function imagePlan(project: Project, dockerfile: Dockerfile): Plan {
  const { path, context, target, missing } = dockerfile
  const own = below(project, context)
  const guess = guessFor(withLockFileOf(project.read(path) ?? "", own))
  const folder = context === "." ? undefined : context
  const isInside = folder === undefined || isWithin(path, [context])
  // Variables replace a settings file that git ignores. Only a result of the project's build calls for that build.
  const settings = missing.filter((source) => envFile.test(source))
  const isPrebuilt = missing.some((source) => buildResult.test(source)) && guess?.folder === undefined
  const steps: readonly Step[] = [
    ...(isInside ? [] : [{ run: `cp ${pathText(path)} ${pathText(`${context}/${copiedDockerfile}`)}` }]),
    ...settings.map((file) => ({ run: `touch ${pathText(posix.join(context, file))}` })),
  ]
  const plan: Plan = {
    by: path,
    start: { dockerfile: isInside ? posix.relative(context, path) : copiedDockerfile, context, target },
    env: {},
    preset: Object.keys(dockerfile.env),
    build: isPrebuilt ? inSubfolder(folder, guess?.build) : [],
    afterBuild: steps,
    health: undefined,
    // These are guesses from its source, so the trial takes one only if it is shown to work in the image.
    otherReleases: migrationsInImage(guess),
    notes: notesOnDjangoLogging(own),
  }
  return withTrustInRouter(own, plan, project.read(path) ?? "")
}

/** The migrations of a guess from the source. An image may have a subfolder of the repository as its working folder. */
export function migrationsInImage(guess: Plan | undefined): readonly string[] {
  const commands = union(guess?.release === undefined ? [] : [guess.release], guess?.otherReleases)
  const inFolder = (command: string): string =>
    command.replace(/ -c \S+alembic\.ini| [\w/-]+\/(?=manage\.py)/, (path) => (path.endsWith("/") ? " " : ""))
  return union(commands, commands.map(inFolder))
}

/** Adds the folders that the Dockerfile or git reserves for users' files, unless a volume keeps one of that name. */
export function withImageFolders(project: Project, dockerfile: Dockerfile, plan: Plan): Plan {
  const { context, folders, volumes, workingFolder, path } = dockerfile
  const kept = [...volumes, ...(plan.data ?? []), ...(plan.writable ?? [])]
  const adding = (before: Plan, candidates: readonly string[], source: string): Plan => {
    const known = [...kept, ...(before.data ?? [])]
    const added = candidates.filter(
      (folder) =>
        !isWithin(workingFolder, [folder]) &&
        !known.some(
          (other) =>
            isWithin(folder, [other]) ||
            isWithin(other, [folder]) ||
            posix.basename(other) === posix.basename(folder),
        ),
    )
    return attributed(before, { ...before, data: union(before.data, added) }, source)
  }
  const own = below(project, context)
  const hasFiles = (folder: string): boolean => !holdsOnlyUploads(own, posix.relative(workingFolder, folder))
  const created = adding(
    plan,
    folders.filter((folder) => uploads.test(posix.basename(folder)) && !hasFiles(folder)),
    path,
  )
  const { data = [], sources = {} } = withUploadFolders({ ...plan, data: [], writable: [] }, own)
  return data.reduce(
    (result, folder) =>
      adding(result, [posix.join(workingFolder, folder)], sources[`data.${folder}`] ?? path),
    created,
  )
}

/** Of several lock files, only that of the package manager which the Dockerfile uses is kept up to date. */
function withLockFileOf(dockerfile: string, project: Project): Project {
  const isUsed =
    /\b(yarn|pnpm|bun)\b/.test(dockerfile) &&
    project.files.some((file) => /^(yarn|pnpm|bun)[.-]lock/.test(file))
  return isUsed
    ? { ...project, files: project.files.filter((file) => file !== "package-lock.json") }
    : project
}
