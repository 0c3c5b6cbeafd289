import type { CommitFiles } from "../../ports/source.ts"
import type { Yaml } from "../document.ts"
import { applyPins } from "../pins.ts"
import type { Problem } from "../problem.ts"
import type { File, Pins } from "../schema.ts"
import { checkCompose } from "./check.ts"
import { type ComposePolicy, readCompose } from "./policy.ts"

type Completed =
  | { readonly file: File; readonly compose?: ComposePolicy | undefined }
  | { readonly problems: readonly Problem[]; readonly needsFiles?: true }

/** Reads the Compose files of an immunity.yaml that fits its schema. Without a route, it gets `health: none`. */
export function completeFile(
  yaml: Yaml,
  pins: Pins,
  files: (() => CommitFiles) | "unread" | undefined,
): Completed {
  const file = yaml.value as File
  checkCompose(yaml, applyPins(file, pins))
  if (!file.compose) return { file }
  if (yaml.hasErrors) return { problems: yaml.problems }
  if (!files) {
    yaml.problem(
      "C211",
      ["compose"],
      "the Compose files cannot be read here; run immunity validate in the repository",
    )
    return { problems: yaml.problems, needsFiles: true }
  }
  const compose = files === "unread" ? undefined : readCompose(yaml, file, files(), pins)
  if (yaml.hasErrors) return { problems: yaml.problems }
  const hasHttp = compose
    ? compose.run.routes.length > 0
    : file.regions.some(({ listen, host }) => listen ?? host)
  if (!hasHttp) return { file: withoutHttp(file), compose }
  return { file: compose ? withOneReleasePerVisitor(file, compose) : file, compose }
}

/** The file of an application whose containers receive no requests. */
const withoutHttp = (file: File): File => ({ ...file, run: { ...file.run, health: "none" } })

/**
 * A group may hold a front end and the API that it was written for, so a browser must stay on one release. A call to
 * a second host often carries no cookie, and only the visitor's address then leads it to the release of its page.
 */
function withOneReleasePerVisitor(file: File, { run: { containers, routes } }: ComposePolicy): File {
  if (containers.filter(({ role, runsOnce }) => role === "instance" && !runsOnce).length < 2) return file
  const hasSecondHost = routes.some(({ hosts }) => hosts)
  return {
    skewCookie: "always",
    ...file,
    regions: file.regions.map((region) =>
      hasSecondHost && [region.host].flat().length > 1 ? { sticky: "address", ...region } : region,
    ),
  }
}
