/** The flags of suites, as in `npm run suite -- upgrade --from 73b371d`. Each suite describes those that it reads. */
export const suiteFlags = [
  "compute",
  "from",
  "part",
  "rate",
  "releases",
  "requests",
  "schemas",
  "skew-protection",
  "source",
  "times",
  "window",
] as const

type SuiteFlag = (typeof suiteFlags)[number] | "verbose"

/** Vitest rejects unknown flags, so `scripts/test.ts` passes them in the environment. */
export const variableOf = (flag: SuiteFlag): string =>
  `IMMUNITY_SUITE_${flag.toUpperCase().replace("-", "_")}`

export const suiteOption = (flag: SuiteFlag): string | undefined => process.env[variableOf(flag)]
