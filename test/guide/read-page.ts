/** The commands of a step, and the expected output. */
export type Step = { readonly commands: string; readonly printed: readonly string[] }

/** `sh` blocks are commands; a following `text` block of the same section is their output. */
export const stepsOf = (page: string): readonly Step[] => page.split(/^## /m).flatMap(stepsIn)

function stepsIn(section: string): readonly Step[] {
  const steps: { commands: string; printed: readonly string[] }[] = []
  for (const [, kind, body = ""] of section.matchAll(/^```(sh|text)\n(.*?)^```$/gms)) {
    if (kind === "sh") steps.push({ commands: body, printed: [] })
    else {
      const last = steps.at(-1)
      if (last) last.printed = body.trimEnd().split("\n")
    }
  }
  return steps
}

/** The expected lines that are missing in an output, in their order. Numbers and ids may differ. */
export function missingIn(output: string, printed: readonly string[]): readonly string[] {
  const lines = output.split("\n").map(alike)
  let from = 0
  return printed.filter((line) => {
    const at = lines.indexOf(alike(line), from)
    if (at >= 0) from = at + 1
    return at < 0
  })
}

const alike = (line: string): string =>
  line
    .trim()
    // The speed of the machine decides whether a regression is found during the warm-up or after it.
    .replace(" (during the warm-up)", "")
    // Failing requests count for their endpoint and for the whole release, and either check can decide first.
    .replace(
      /endpoints: GET \/notes: \d+ of \d+ requests returned 500 .*|error_rate: .* requests failed, .*/,
      "FAILED",
    )
    .replaceAll(/\s+/g, " ")
    .replaceAll(/\b(?=[0-9a-f]*\d)(?=[0-9a-f]*[a-f])[0-9a-f]{7}\b/g, "ID")
    .replaceAll(/\b[0-9a-f]{7}\b(?= (?:at|in|is|has) )/g, "ID")
    .replaceAll(/\b(?:\d+[dhms])+\b/g, "N")
    .replaceAll(/\d+(?:[.,]\d+)*( min)?( \d+ s)?/g, "N")
    .replaceAll(/N (?:s|min)\b/g, "N")
