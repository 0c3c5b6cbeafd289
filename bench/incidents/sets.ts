import { type Case, errorCases } from "./cases.ts"
import { type SharedCase, sharedCases } from "./shared/cases.ts"
import { silentCases } from "./silent-cases.ts"
import { silentExtraCases } from "./silent-extra-cases.ts"

export type SetCase = Case & { readonly set: string }
export type AnyCase = SetCase | (SharedCase & { readonly set: string })

/** Each set is reported separately, and must stop its share of the bad releases. */
export const sets: Readonly<
  Record<string, { readonly cases: readonly (Case | SharedCase)[]; readonly minStopped: number }>
> = {
  errors: { cases: errorCases, minStopped: 0.95 },
  silent: { cases: silentCases, minStopped: 0.9 },
  "silent-extra": { cases: silentExtraCases, minStopped: 0.9 },
  shared: { cases: sharedCases, minStopped: 1 },
}

export const allCases: readonly AnyCase[] = Object.entries(sets).flatMap(([set, { cases: own }]) =>
  own.map((of) => ({ ...of, set })),
)

/** The cases that patch the responses of the shop or the storefront. */
export const cases: readonly SetCase[] = allCases.filter((of) => "code" in of)

/** The outcome of a rollout that is held without traffic for shared harm. */
export const withdrawn = "held at 0%"

/** Whether a bad release of the set counts as stopped with this outcome. */
export const isStopped = ({ set, outcome }: { readonly set: string; readonly outcome: string }): boolean =>
  (set === "shared"
    ? ["rolled-back", "halted", "failed", withdrawn]
    : ["rolled-back", "rollback proposed", "halted", "not-proven", "failed"]
  ).includes(outcome)
