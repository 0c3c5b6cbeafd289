// Decides what interprets a Dockerfile: the engine's own parser, or the image that `# syntax=` names.
import type { ImageSpec } from "../../ports/containers.ts"
import { withBuiltInSyntax } from "./buildkit.ts"

/** Docker's own images read a file as `checkIsolation` does. Any other may download, whatever the file says. */
export type Syntax = { readonly image: string; readonly isOfficial: boolean }

const official =
  /^((index\.|registry-1\.)?docker\.io\/)?docker\/dockerfile(-upstream)?(:[\w.-]+)?(@sha256:[0-9a-f]{64})?$/

/** Throws if the build may not use the image. The argument BUILDKIT_SYNTAX overrides the directive. */
export function syntaxOf(
  dockerfile: string,
  {
    file,
    network,
    given,
  }: { readonly file: string; readonly network: ImageSpec["network"]; readonly given: string | undefined },
): Syntax | undefined {
  const directives =
    /^\uFEFF?(?:#!.*\r?\n)?((?:[ \t]*(?:#|\/\/)[ \t]*(?:syntax|escape|check)[ \t]*=.*\r?\n)*)/i.exec(
      dockerfile,
    )?.[1] ?? ""
  const [image] = (given || (/^[ \t]*(?:#|\/\/)[ \t]*syntax[ \t]*=(.*)/im.exec(directives)?.[1] ?? ""))
    .trim()
    .split(/\s/)
  if (!image) return undefined
  const isOfficial = official.test(image)
  if (!isOfficial && network === "none")
    throw new Error(
      `${file}: "# syntax=${image}" names an interpreter that could download files, but build.network is none; set it to allowed, or use docker/dockerfile:1`,
    )
  return { image, isOfficial }
}

/** A Dockerfile that exactly this image interprets, or else the engine itself, however BuildKit reads directives. */
export function withSyntax(dockerfile: string, image: string | undefined): string {
  const text = withBuiltInSyntax(dockerfile)
  if (image === undefined) return text
  const directive = `# syntax=${image}\n`
  return text === dockerfile ? directive + text : text.replace(/^#\n/m, () => directive)
}
