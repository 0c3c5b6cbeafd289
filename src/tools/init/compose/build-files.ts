// A front end's build reads its addresses from an env file that the owner keeps on the server.
import { posix } from "node:path"
import { fileKey } from "../../../core/model/compose/model.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import { frontEndsOf } from "../left-out.ts"
import { below, type Project } from "../project.ts"
import { publicVariable } from "../static-project.ts"
import { catalogOf, envFile, variableNamed } from "../variables/catalog.ts"
import { isOwnAddress, namesLocalhost, type OwnAddress, withOwnAddress } from "../variables/own-address.ts"
import type { Service } from "./services.ts"
import type { Value } from "./values.ts"

/** Vite, Next.js and Create React App prefer it to their other env files. */
const preferredFile = ".env.production.local"

/** The files to add to the build of a service, each with the path in the repository and its value. */
export function buildFilesOf(
  project: Project,
  { dockerfile, text }: Service,
  address: OwnAddress,
): readonly (Value & { readonly path: string })[] {
  if (!dockerfile) return []
  const { context, missing, path } = dockerfile
  const declared = `${text}\n${project
    .read(path)
    ?.match(/^\s*(ARG|ENV)\s.*/gm)
    ?.join("\n")}`
  const isBuilt = /\b(npm|yarn|pnpm|bun|npx)\b.*\bbuild\b/.test(project.read(path) ?? "")
  const copied = missing.filter((source) => envFile.test(source)).map((source) => posix.join(context, source))
  const folders = frontEndsOf(project).filter(
    (folder) => isBuilt && (context === "." || isWithin(folder, [context])),
  )
  return [...copied, ...folders.map((folder) => posix.join(folder, preferredFile))].flatMap((file) => {
    const local = catalogOf(below(project, posix.dirname(file))).filter(
      ({ name, example = "", reads, isCommitted, documentedIn = "" }) => {
        const values = isCommitted
          ? [example]
          : reads.map(({ fallback }) => fallback ?? (envFile.test(documentedIn) ? example : ""))
        const isPassed = new RegExp(`\\b${name}\\b`).test(declared)
        return publicVariable.test(name) && !isPassed && isOwnAddress(name) && values.some(namesLocalhost)
      },
    )
    if (local.length === 0 && !copied.includes(file)) return []
    const formerOf = ({ example = "", reads }: (typeof local)[number]): string =>
      [example, ...reads.map(({ fallback = "" }) => fallback)].find(namesLocalhost) ?? ""
    const lines = (change: (name: string, text: string) => string): string =>
      local.map((one) => `${one.name}=${change(one.name, formerOf(one))}`).join("\n")
    return {
      path: file,
      key: fileKey(file),
      variable: variableNamed([], fileKey(file)),
      text: lines((name, former) => withOwnAddress(name, former, address)),
      source: "address",
      former: lines((_, former) => former) || undefined,
    } as const
  })
}
