// Turns the volumes of the application's services into data folders.

import { posix } from "node:path"
import { folderByName } from "../../../agent/diagnosis/folder-kinds.ts"
import { dataFolder } from "../../../core/model/data-folder.ts"
import { kindOfImage } from "../../../core/model/known-images.ts"
import { shellQuoted } from "../../../core/model/shell.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import type { Dockerfile } from "../dockerfiles.ts"
import { isPlaceholder } from "../folders.ts"
import { imageOf, type Plan, type Step, union } from "../plan.ts"
import type { Project } from "../project.ts"
import { pathText } from "../shell-text.ts"
import { isSource } from "../source.ts"
import { databaseName } from "../trial/run-report.ts"
import { envFile } from "../variables/catalog.ts"
import { withLeftOut } from "./left-out.ts"
import type { ComposeService, Mount } from "./model.ts"
import { imageOfService } from "./servers.ts"

/** `copied`: committed files, which become part of the image. `seeded`: they are the first content of a data folder. */
type Placement =
  | { readonly kind: "data" | "file" | "writable" | "copied" | "seeded" }
  | { readonly kind: "left-out"; readonly because: string }

const packages = /^(node_modules|\.venv|vendor|\.next|__pycache__|\.m2|\.gradle)$/
/** Commits change these folders, so they must not be kept. */
const shipped =
  /^(conf(ig)?|templates?|views|static|public|assets|locales?|migrations|certs|scripts|docs|tests?)$/

export function withMounts(
  plan: Plan,
  project: Project,
  dockerfile: Dockerfile,
  services: readonly ComposeService[],
): Plan {
  const placed = services.flatMap(({ name, mounts }) =>
    mounts.map((given) => {
      const mount = { ...given, target: posix.resolve(dockerfile.workingFolder, given.target) }
      return { name, ...mount, placement: placementOf(project, dockerfile, mount) }
    }),
  )
  const targets = (kind: string): readonly string[] =>
    union(placed.flatMap(({ placement, target }) => (placement.kind === kind ? target : [])))
  const file = pathText(posix.join(dockerfile.context, imageOf(plan)?.dockerfile ?? ""))
  // A mounted folder belongs to the developer, who usually has the ID of the image's user.
  const owner = dockerfile.user === undefined ? "" : `--chown=${dockerfile.user} `
  const copies = union(
    placed.flatMap(({ placement, source = "", target }) =>
      placement.kind === "copied" || placement.kind === "seeded"
        ? `COPY ${owner}${JSON.stringify([posix.relative(dockerfile.context, source), target])}`
        : [],
    ),
  ).map((line): Step => ({ run: `printf '\\n%s\\n' ${shellQuoted(line)} >>${file}` }))
  return withLeftOut(
    {
      ...plan,
      data: union(targets("data"), targets("seeded")),
      dataFiles: targets("file"),
      writable: targets("writable").filter((one) => !targets("data").includes(one)),
      afterBuild: [...(plan.afterBuild ?? []), ...copies],
    },
    placed.flatMap(({ name, source, target, placement }) =>
      placement.kind === "left-out"
        ? `${name}: the mount${source === undefined ? "" : ` of ${source}`} at ${target}, because ${placement.because}`
        : [],
    ),
  )
}

/** Warns of the folders that `web` shares with a proxy among the `absent` services, which usually serves them. */
export function withProxiedFiles(
  plan: Plan,
  web: ComposeService,
  absent: readonly ComposeService[],
  project: Project,
): Plan {
  const notes = absent.flatMap((proxy) => {
    const folders = web.mounts
      .filter(({ source }) => source !== undefined && proxy.mounts.some((own) => own.source === source))
      .map(({ target }) => target)
    return folders.length > 0 && kindOfImage(imageOfService(project, proxy)) === "proxy"
      ? `${proxy.name} reads ${folders.join(" and ")}, but Immunity's router serves no files from there. Unless the application serves them itself, requests for such files, like styles and uploads, will return 404. See docs/start/compose.md#files-that-a-proxy-served`
      : []
  })
  return { ...plan, notes: [...plan.notes, ...notes] }
}

function placementOf(project: Project, dockerfile: Dockerfile, mount: Mount): Placement {
  const { kind, source = "", target, isReadOnly } = mount
  const leftOut = (because: string): Placement => ({ kind: "left-out", because })
  const name = posix.basename(target)
  if (
    isWithin(target, ["/dev", "/proc", "/sys", "/etc/localtime", "/etc/timezone"]) ||
    name.endsWith(".sock")
  )
    return leftOut("an instance gets nothing from the server itself")
  if (!new RegExp(dataFolder).test(target))
    return leftOut("a data folder has at most eight names of letters, digits, dots, - and _")
  const committed =
    kind === "bind"
      ? project.files.filter((file) => (source === "." || isWithin(file, [source])) && !isPlaceholder(file))
      : []
  const { workingFolder, context, copiedTo } = dockerfile
  // COPY can be appended only to the last stage.
  const canCopy =
    committed.length > 0 &&
    dockerfile.target === undefined &&
    (context === "." || isWithin(source, [context]))
  const isData = folderByName([name])?.kind === "data" && !isReadOnly
  if (!isData && (committed.some(isSource) || isWithin(workingFolder, [target]) || packages.test(name))) {
    const isInImage = copiedTo.some((folder) => isWithin(target, [folder]) || isWithin(folder, [target]))
    return canCopy && !isInImage ? { kind: "copied" } : leftOut("it would hide the code of each release")
  }
  if (envFile.test(target)) return leftOut("the application gets its configuration as variables")
  if (kind === "bind" && databaseName.test(name)) return { kind: "file" }
  if (committed.length > 0 && (isReadOnly || committed.includes(source) || shipped.test(name)))
    return canCopy
      ? { kind: "copied" }
      : leftOut("an instance gets no files from the repository; add COPY to the Dockerfile")
  if (canCopy) return { kind: "seeded" }
  if (
    isReadOnly ||
    (kind === "bind" && /.\.(ya?ml|json|toml|ini|conf|cfg|properties|py|js|php|pem|crt|key)$/.test(name))
  )
    return leftOut(
      `${source} is not in the repository; commit it and add COPY to the Dockerfile, or use variables`,
    )
  // Each release brings its own static files, which a kept folder would hide.
  const isPerRelease = /^static(files|_root)?$/.test(name) || isWithin(target, ["/tmp", "/run"])
  return { kind: kind === "tmpfs" || isPerRelease ? "writable" : "data" }
}
