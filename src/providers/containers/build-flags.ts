// An older Docker skips the fields of a copy that it does not know, even if `# syntax=` names a newer interpreter.
import { parseDockerfile, unquoted } from "../../lib/dockerfile.ts"
import type { BuildFeatures } from "./build-features.ts"

type Abilities = Pick<BuildFeatures, "isPodman" | "hasSymbolicModes" | "hasCopyPatterns">

/** The Dockerfile without the flags that this engine would get wrong. Throws where no other form is right. */
export function withSupportedFlags(
  dockerfile: string,
  file: string,
  { isPodman, hasSymbolicModes, hasCopyPatterns }: Abilities,
): { readonly text: string; readonly warnings: readonly string[] } {
  if (isPodman) return { text: dockerfile, warnings: [] }
  const [lines, warnings] = [dockerfile.split("\n"), [] as string[]]
  for (const { keyword, flags, line } of parseDockerfile(dockerfile)) {
    const place = `${file}, line ${line}`
    const pattern = flags.find((flag) => /^--(exclude=|parents(=true)?$)/.test(flag))
    if (pattern && !hasCopyPatterns)
      throw new Error(
        `${place}: Docker before 23 would copy the wrong files for ${pattern}; update Docker, or name the files and use .dockerignore`,
      )
    const mode = flags.find((flag) => /^--chmod=[ugoa]*[-+=]/.test(unquoted(flag)))
    if (mode === undefined || hasSymbolicModes) continue
    // Git stores only the modes 644 and 755.
    const isFromCommit = keyword === "COPY" && !flags.some((flag) => flag.startsWith("--from="))
    const numeric = isFromCommit && /^--chmod=(a|ugo)?\+r?x$/.test(unquoted(mode)) ? "--chmod=755" : ""
    if (!numeric)
      warnings.push(
        `${place}: Docker before 28 cannot apply ${mode}, so the files keep their modes; write a number such as --chmod=755`,
      )
    let at = line - 1
    while (at < lines.length && (/^\s*#/.test(lines[at] ?? "") || !lines[at]?.includes(mode))) at++
    lines[at] = lines[at]?.replace(mode, numeric) ?? ""
  }
  return { text: lines.join("\n"), warnings }
}
