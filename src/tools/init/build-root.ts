import { existsSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { guessFor } from "./detect.ts"
import { type Project, projectIn } from "./project.ts"
import { packagesOf } from "./workspace.ts"

/** `root` leads from the application's folder up to `project`, and `folder` back down. */
export type BuildRoot = { readonly project: Project; readonly root: string; readonly folder: string }

/**
 * The folder above an application from which it must be built: its workspace, or the parent that also holds the
 * front end which it publishes. Undefined if its own folder suffices.
 */
export function buildRootOf(own: string): BuildRoot | undefined {
  for (let at = own; !existsSync(join(at, ".git")) && dirname(at) !== at; ) {
    at = dirname(at)
    const isTop = existsSync(join(at, ".git"))
    if (!isTop && !["package.json", "pnpm-workspace.yaml"].some((name) => existsSync(join(at, name))))
      continue
    const [project, folder] = [projectIn(at), relative(at, own)]
    const needsSibling = (): boolean => Boolean(guessFor(project, undefined, folder)?.packages?.length)
    if (packagesOf(project).includes(folder) || (at === dirname(own) && needsSibling()))
      return { project, root: relative(own, at), folder }
  }
  return undefined
}
