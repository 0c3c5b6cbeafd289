export type Problem = {
  /** `dependency` is a failed third-party script, which never fails the check. */
  readonly kind: "unavailable" | "status" | "redirect" | "exception" | "asset" | "blank" | "dependency"
  readonly message: string
}

/** The problems found in one load of a page. */
export type PageLoad = readonly Problem[]

/** The problems that occur in every load of the new release and in no load of the previous one. */
export function newProblems(candidate: readonly PageLoad[], baseline: readonly PageLoad[]): PageLoad {
  const added = (candidate[0] ?? []).filter((problem) => {
    const key = signature(problem)
    const count = (load: PageLoad): number => load.filter((other) => signature(other) === key).length
    return Math.min(...candidate.map(count)) > Math.max(0, ...baseline.map(count))
  })
  const lacksDependency = added.some(({ kind }) => kind === "dependency")
  return added.filter(
    ({ kind, message }) => kind !== "dependency" && !(lacksDependency && missingGlobal.test(message)),
  )
}

/** The problems that fail the check. Without a working baseline, only an unusable page fails it. */
export function regressions(candidate: readonly PageLoad[], baseline: readonly PageLoad[]): PageLoad {
  const added = newProblems(candidate, baseline)
  const hasBaseline = baseline.some((load) => !load.some(isOutage))
  return hasBaseline || added.some((problem) => isOutage(problem) || problem.kind === "status") ? added : []
}

const missingGlobal = /ReferenceError: \S+ is not defined|TypeError: window\.\S+ is not a/

const isOutage = ({ kind }: Problem): boolean => kind === "unavailable" || kind === "blank"

/** Identifies a problem across builds, which change hashes, ports, IDs and minified names. */
export function signature({ kind, message }: Problem): string {
  if (kind === "status" || kind === "dependency") return message
  const stable = message
    .replace(/\?\S+/g, "")
    .replace(/[-.][\w-]{8}(?=\.\w{2,5}\b)/g, "")
    .replace(/(?<=\/_next\/static\/)\S+(?=\.\w+)/g, "")
    .replace(/\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b|\b[\da-f]{8,}\b/g, "0")
    .replace(/(?<![#\w$])[\w$]*\d[\w$]*/g, "_")
  return kind === "exception" ? stable.replace(/(?<![#\w$])[\w$]{1,3}(?![\w$])/g, "_") : stable
}
