import type { Control } from "../../../core/exploration/run.ts"
import { type Field, type Form, generalized, type Located } from "./view.ts"

/** `isSame`: it is surely the same control. Otherwise it is new, and resembles the one that is gone. */
export type Match<Element> = { readonly found: Element; readonly isSame: boolean }

function similarity(wanted: Control, other: Control): number {
  const has = (feature: "label" | "name" | "address" | "classes" | "place" | "entry"): number =>
    Number(wanted[feature] !== "" && wanted[feature] === other[feature])
  const hasAlikeLabel = wanted.label !== "" && generalized(wanted.label) === generalized(other.label)
  return (
    (wanted.key === other.key ? 8 : 0) +
    (has("label") + Number(hasAlikeLabel)) * 1.5 +
    (has("name") + has("address") + has("entry")) * 2 +
    has("place") * 1.5 +
    has("classes")
  )
}

const best = <Element>(all: readonly Element[], score: (one: Element) => number): Element | undefined =>
  all.filter((one) => score(one) > 0).sort((a, b) => score(b) - score(a))[0]

/** A control that the previous release also had never replaces another, so Delete is not taken for Edit. */
export function matchControl(
  wanted: Control,
  all: readonly Located[],
  known: ReadonlySet<string>,
): Match<Located> | undefined {
  const candidates = all.filter(({ control }) => control.key === wanted.key || !known.has(control.key))
  const found = best(candidates, ({ control }) => {
    const isRelated = similarity(wanted, { ...control, entry: "" }) >= 1.5
    return isRelated ? similarity(wanted, control) : 0
  })
  return found && { found, isSame: found.control.key === wanted.key }
}

/** The form that has most of these fields. */
export function matchForm(
  wanted: Control,
  fields: readonly Control[],
  forms: readonly Form[],
  known: ReadonlySet<string>,
): Match<Form> | undefined {
  const found = best(forms, (form) => {
    if (form.control.key === wanted.key) return 100 + similarity(wanted, form.control)
    const shared = matchFields(fields, form.fields).filter((index) => index !== undefined).length
    // The names of fields may hold data, as in a table with one row for each user.
    const isInPlace = (["address", "place", "label"] as const).every(
      (one) => form.control[one] === wanted[one],
    )
    if (isInPlace && wanted.label !== "") return 1 + shared * 10
    const isRelated =
      !known.has(form.control.key) && shared >= Math.max(fields.length, form.fields.length) / 3
    return isRelated ? shared * 10 + similarity(wanted, form.control) : 0
  })
  return found && { found, isSame: found.control.key === wanted.key }
}

/** For each field of a form, the index of the wanted field that it is; undefined for a new one. */
export function matchFields(
  wanted: readonly Control[],
  fields: readonly Field[],
): readonly (number | undefined)[] {
  const indexes: (number | undefined)[] = fields.map(() => undefined)
  for (const feature of ["key", "label"] as const)
    fields.forEach(({ control }, at) => {
      const index = wanted.findIndex(
        (one, i) => !indexes.includes(i) && one[feature] !== "" && one[feature] === control[feature],
      )
      if (index >= 0) indexes[at] ??= index
    })
  return indexes
}
