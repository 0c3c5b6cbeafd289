import { type Compared, compare, isFault, type Outcome } from "./compare.ts"
import { explain } from "./explanations.ts"
import { mutated } from "./mutations.ts"

export type Finding = Compared & {
  /** The seed, for the same bytes again: `--seed SEED --only NUMBER`. */
  readonly seed: number
  readonly number: number
  readonly bytes: string
}

export type FuzzReport = {
  readonly cases: number
  readonly seed: number
  readonly outcomes: Readonly<Record<Outcome, number>>
  readonly acceptedOnlyByUs: number
  /**
   * Cases in which both parsers accept a request and differ, or in which rewriting or other pieces change it.
   */
  readonly readDifferently: number
  readonly unexplained: number
  /** The number of cases in which the router was stricter, by reason. */
  readonly explained: readonly {
    readonly outcome: Outcome
    readonly because: string
    readonly count: number
    readonly why: string
  }[]
  readonly findings: readonly Finding[]
}

const maxFindings = 20

/** Compares both parsers on mutated requests. The same seed gives the same report. */
export function fuzz(cases: number, seed: number, progress: (done: number) => void = () => {}): FuzzReport {
  const outcomes: Record<Outcome, number> = {
    same: 0,
    "both-refuse": 0,
    stricter: 0,
    waits: 0,
    "accepted-only-by-us": 0,
    "read-differently": 0,
    "rewritten-differently": 0,
    "cut-differently": 0,
  }
  const classes = new Map<string, Compared & { count: number; readonly why: string }>()
  const findings: Finding[] = []
  let unexplained = 0
  for (let number = 0; number < cases; number += 1) {
    const { bytes, compared } = one(seed, number)
    outcomes[compared.outcome] += 1
    const why = explain(compared)
    if (why === undefined) {
      if (!isFault(compared.outcome)) unexplained += 1
      if (findings.length < maxFindings)
        findings.push({ ...compared, seed, number, bytes: bytes.toString("latin1") })
    } else if (compared.outcome === "stricter" || compared.outcome === "waits") {
      const key = `${compared.outcome} ${compared.because}`
      const known = classes.get(key)
      if (known) known.count += 1
      else classes.set(key, { ...compared, count: 1, why })
    }
    if (number % 10_000 === 9_999) progress(number + 1)
  }
  return {
    cases,
    seed,
    outcomes,
    acceptedOnlyByUs: outcomes["accepted-only-by-us"],
    readDifferently:
      outcomes["read-differently"] + outcomes["rewritten-differently"] + outcomes["cut-differently"],
    unexplained,
    explained: [...classes.values()].sort((a, b) => b.count - a.count),
    findings,
  }
}

/** Repeats one case. */
export function one(seed: number, number: number): { readonly bytes: Buffer; readonly compared: Compared } {
  const bytes = mutated(seed, number)
  return { bytes, compared: compare(bytes, seed + number) }
}
