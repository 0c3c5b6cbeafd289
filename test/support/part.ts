import { suiteOption } from "./suite-options.ts"

/**
 * The cases of the part that a flag such as `--part 2/5` names, or all cases without the flag. The parts together
 * have every case once. `scripts/jobs/jobs.ts` divides a long file this way, so that each part fits into a run of CI.
 */
export function inPart<T>(cases: readonly T[], part = suiteOption("part") ?? "1/1"): readonly T[] {
  const [number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(part)?.slice(1).map(Number) ?? []
  if (number < 1 || number > count)
    throw new Error(`--part must name one of several parts, such as 2/5, not "${part}"`)
  return cases.filter((_, index) => index % count === number - 1)
}
