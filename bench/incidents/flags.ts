import { durationOf, durationPattern } from "../../src/core/model/durations.ts"
import { type AnyCase, allCases, sets } from "./sets.ts"

type Selection = { readonly sets: string; readonly only: string; readonly kind?: string | undefined }

export function chosenCases(values: Selection): readonly AnyCase[] {
  const setNames = values.sets.split(",")
  if (!setNames.every((name) => Object.hasOwn(sets, name)))
    throw new Error(`--sets must list some of ${Object.keys(sets).join(",")}, not "${values.sets}"`)
  if (![undefined, "bad", "harmless"].includes(values.kind))
    throw new Error(`--kind must be bad or harmless, not "${values.kind}"`)
  const chosen = allCases.filter(
    ({ name, set, isBad }) =>
      setNames.includes(set) &&
      new RegExp(values.only).test(name) &&
      values.kind !== (isBad ? "harmless" : "bad"),
  )
  if (chosen.length === 0)
    throw new Error(`--only "${values.only}" matches no case of the sets ${values.sets}`)
  return chosen
}

export function ratesOf(text: string): readonly number[] {
  const rates = text.split(",").map(Number)
  if (!rates.every((rate) => rate >= 0 && rate <= 200))
    throw new Error(`--rates must list requests per second up to 200, such as 20,2, not "${text}"`)
  return rates
}

export function millisecondsOf(flag: string, text: string): number {
  if (!new RegExp(durationPattern).test(text))
    throw new Error(`--${flag} must be a duration such as 30s or 3m, not "${text}"`)
  return durationOf(text)
}

export function positiveOf(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${flag} must be a positive whole number, not "${text}"`)
  return Number(text)
}
