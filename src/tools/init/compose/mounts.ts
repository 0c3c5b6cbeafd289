// Turns the volumes of the application's services into data folders.

import { posix } from "node:path"
import { folderByName } from "../../../agent/diagnosis/folder-kinds.ts"
import { dataFolder } from "../../../core/model/data-folder.ts"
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

/** `copied`: committed settings, which become part of the image. */
type Placement =
  | { readonly kind: "data" | "file" | "writable" | "copied" }
  | { readonly kind: "left-out"; readonly because: string }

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
  const copies = union(
    placed.flatMap(({ placement, source = "", target }) =>
      placement.kind === "copied"
        ? `COPY ${JSON.stringify([posix.relative(dockerfile.context, source), target])}`
        : [],
    ),
  ).map((line): Step => ({ run: `printf '\\n%s\\n' ${shellQuoted(line)} >>${file}` }))
  return withLeftOut(
    {
      ...plan,
      data: targets("data"),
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
  const isCode = committed.some(isSource) || /^(node_modules|\.venv|vendor|\.next|__pycache__)$/.test(name)
  // A folder that has only the working folder's name and no file of the image, such as /data, can be kept.
  const isOverCode = isWithin(dockerfile.workingFolder, [target]) && folderByName([name])?.kind !== "data"
  if (isCode || isOverCode) return leftOut("it would hide the code of each release")
  if (envFile.test(target)) return leftOut("the application gets its configuration as variables")
  if (kind === "bind" && databaseName.test(name)) return { kind: "file" }
  const isData = folderByName([name])?.kind === "data" && !isReadOnly
  if (committed.length > 0 && !isData)
    return dockerfile.target === undefined &&
      (dockerfile.context === "." || isWithin(source, [dockerfile.context]))
      ? { kind: "copied" }
      : leftOut("an instance gets no files from the repository; add COPY to the Dockerfile")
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
