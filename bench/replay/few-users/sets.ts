import type { TrackerCase } from "../../incidents/tracker-case.ts"
import { trackerCases } from "../../incidents/tracker-cases.ts"
import { trackerExtraCases } from "../../incidents/tracker-extra-cases.ts"
import { trackerHarmlessCases } from "../../incidents/tracker-harmless-cases.ts"

export type SetCase = TrackerCase & { readonly set: string }

const sets: Readonly<Record<string, readonly TrackerCase[]>> = {
  tracker: trackerCases,
  "tracker-harmless": trackerHarmlessCases,
  "tracker-extra": trackerExtraCases,
}

export function chosenCases(names: string, only: string): readonly SetCase[] {
  const chosen = names.split(",").flatMap((set) => {
    if (!Object.hasOwn(sets, set))
      throw new Error(`--sets must list some of ${Object.keys(sets).join(",")}, not "${names}"`)
    return (sets[set] ?? []).filter(({ name }) => new RegExp(only).test(name)).map((of) => ({ ...of, set }))
  })
  if (chosen.length === 0) throw new Error(`--only "${only}" matches no case of the sets ${names}`)
  return chosen
}
