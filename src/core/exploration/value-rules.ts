import { type Failure, type Moment, quoted } from "./failure.ts"
import type { FieldValue, Run, StepResult } from "./run.ts"

/** The failures that a write followed by a read reveals. */
export const failuresOfValues = (moments: readonly Moment[], candidate: Run): readonly Failure[] => [
  ...moments.flatMap((moment) => failuresOfSubmission(moment, moments, candidate)),
  ...exposures(moments),
]

function failuresOfSubmission(
  written: Moment,
  moments: readonly Moment[],
  candidate: Run,
): readonly Failure[] {
  const { action, before, after, index } = written
  if (action.kind !== "submit" || after.needsOtherInput) return []
  // Until the next load, a page may show a value that the server has never stored.
  const loadedAt = moments.find((one) => one.index >= index && one.before.isFresh && one.after.isFresh)?.index
  if (loadedAt === undefined) return []
  const reads = moments.filter((one) => one.index >= loadedAt)
  const isStored = ({ marker }: FieldValue): boolean =>
    candidate.observations.slice(loadedAt).some((observation) => shows(observation, marker))
  const values = before.entered.flatMap((old) => {
    const own = counterpartOf(old, before.entered, after.entered)
    // A field that was left empty has no value to lose, and may get a default.
    return own && old.value !== "" ? [{ old, own }] : []
  })
  const divides = !values.some(({ own }) => isStored(own))
  const failures = values.flatMap(({ old, own }): readonly Failure[] => {
    const failure = (
      rule: "unsaved" | "altered",
      { index: shownAt }: Moment,
      because: string,
    ): readonly Failure[] => {
      const subject = `${action.form.key} ${old.name}`
      const evidence = old.marker?.slice(1)
      return [
        {
          rule,
          step: index,
          shownAt,
          subject,
          because,
          evidence,
          divides: divides && old.marker !== undefined,
        },
      ]
    }
    const entry = `${quoted(own.value)} in the field ${quoted(own.label)}`
    const shown = reads.find((read) => shows(read.before, old.marker))
    if (shown && !isStored(own)) return failure("unsaved", shown, `${entry} is not saved, or no longer shown`)
    for (const read of reads) {
      const altered = damagedText(read.after, own)
      if (
        altered !== undefined &&
        shows(read.before, old.marker) &&
        damagedText(read.before, old) === undefined
      )
        return failure("altered", read, `${entry} comes back as ${quoted(altered)}`)
      const other = valueInstead(read, old, own)
      if (other !== undefined)
        return failure(
          own.marker && other.toLowerCase().includes(own.marker) ? "altered" : "unsaved",
          read,
          `${entry} comes back as ${quoted(other)}`,
        )
    }
    return []
  })
  return divides ? failures.slice(0, 1) : failures
}

/** The value that the new release got in the same field. */
function counterpartOf(
  old: FieldValue,
  before: readonly FieldValue[],
  after: readonly FieldValue[],
): FieldValue | undefined {
  if (old.marker) return after.find(({ marker }) => marker === old.marker)
  return fieldsLike(old, after)[fieldsLike(old, before).indexOf(old)]
}

/** Where several fields have its name, as the checkboxes of a group do, only those that also have its label. */
function fieldsLike({ name, label }: FieldValue, fields: readonly FieldValue[]): readonly FieldValue[] {
  const named = fields.filter((field) => field.name === name)
  return named.length > 1 ? named.filter((field) => field.label === label) : named
}

/** A page that only repeats a search term does not count. */
const shows = ({ markers, entered, path }: StepResult, marker: string | undefined): boolean =>
  marker !== undefined &&
  markers.includes(marker) &&
  !entered.some(({ value, marker: own }) => value === marker && own === undefined) &&
  !path.includes(`=${marker}`)

const normalized = (text: string): string => text.toLowerCase().replace(/[‘’]/g, "'")

/** The value as the page shows it, if that is neither the whole value nor a shortened one. */
function damagedText({ text, title }: StepResult, { marker, value }: FieldValue): string | undefined {
  const expected = normalized(value)
  if (marker === undefined || !expected.startsWith(`${marker} `)) return undefined
  for (const line of [title, ...text]) {
    const start = normalized(line).indexOf(expected.slice(0, marker.length + 2))
    if (start < 0) continue
    const actual = normalized(line).slice(start)
    const deviation = [...expected].findIndex((character, at) => character !== actual[at])
    if (deviation >= 0 && /[^\s….·]/.test(actual[deviation] ?? ""))
      return line.slice(start, start + 2 * value.length)
  }
  return undefined
}

/** The other value that a field holds, where the previous release's holds the one that was entered. */
function valueInstead({ before, after }: Moment, old: FieldValue, own: FieldValue): string | undefined {
  const isSame = (a: string, b: string): boolean =>
    normalized(a) === normalized(b) || (a !== "" && Number(a) === Number(b))
  // Only a marker shows that the value in another form is the one that was entered. A list of choices that shows a
  // typed value refers to its record, and may be only a suggestion.
  const alike = (field: FieldValue, { fields }: StepResult): readonly FieldValue[] =>
    fieldsLike(
      field,
      fields.filter(({ form }) => form === field.form),
    )
  const holders =
    old.marker === undefined
      ? alike(old, before)
      : before.fields.filter(({ isChoice }) => !isChoice || isChoice === old.isChoice)
  const holder = holders.find((field) => isSame(field.value, old.value))
  if (!holder || old.value === "square.png") return undefined
  const fields = alike(holder, after)
  return fields.some(({ value }) => isSame(value, own.value)) ? undefined : fields[0]?.value
}

function exposures(moments: readonly Moment[]): readonly Failure[] {
  const values = moments.flatMap(({ visitor, after }) => (visitor === "first" ? after.entered : []))
  return (["second", "anonymous"] as const).flatMap((visitor) => {
    const visits = moments.filter((moment) => moment.visitor === visitor)
    const isPublic = (marker: string): boolean => visits.some(({ before }) => before.markers.includes(marker))
    return visits.flatMap(({ index, after }): readonly Failure[] => {
      const leaked = values.find(
        ({ marker }) =>
          marker && after.markers.includes(marker) && !after.path.includes(marker) && !isPublic(marker),
      )
      if (!leaked) return []
      const reader = visitor === "second" ? "another user" : "a visitor who is not signed in"
      const because = `${reader} receives ${quoted(leaked.value)}, which the first user entered as ${quoted(leaked.label)}`
      const subject = `${visitor} ${after.page}`
      return [
        {
          rule: "exposed",
          step: index,
          shownAt: index,
          subject,
          because,
          divides: false,
          evidence: leaked.marker?.slice(1),
        },
      ]
    })
  })
}
