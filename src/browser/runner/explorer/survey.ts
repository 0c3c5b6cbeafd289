import type { SurveyedLink } from "../../../core/exploration/run.ts"

/**
 * The links whose responses differ from the recorded ones, the most different first. A change that an earlier link
 * has too, as in a shared header, does not count again.
 */
export function changedLinks(
  recorded: readonly SurveyedLink[],
  outlines: readonly (readonly number[] | undefined)[],
): readonly SurveyedLink[] {
  const changes = recorded.map((link, at) => {
    const [before, after] = [new Set(link.outline), new Set(outlines[at] ?? link.outline)]
    return { link, parts: [...before, ...after].filter((part) => before.has(part) !== after.has(part)) }
  })
  const covered = new Set<number>()
  return changes
    .sort((a, b) => b.parts.length - a.parts.length)
    .flatMap(({ link, parts }) => {
      if (parts.every((part) => covered.has(part))) return []
      for (const part of parts) covered.add(part)
      return [link]
    })
}
