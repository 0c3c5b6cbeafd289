import type { Submission, Visitor } from "../../../core/exploration/run.ts"
import type { Site } from "../protocol.ts"
import { type Field, type Form, isText, passwordsIn } from "./view.ts"

/** The circumstances of one submission. They alone decide the values, so every run enters the same. */
export type Occasion = Pick<Submission, "purpose" | "attempt" | "isLong"> & {
  readonly site: Site
  readonly visitor: Visitor
  readonly step: number
  /** A marker that was entered earlier. */
  readonly searchTerm: string
}

/** The first of `values` that the field considers valid is entered. */
export type Entry = { readonly field: Field; readonly values: readonly string[]; readonly marker: string }

const [consonants, vowels] = ["bcdfghklmnprstv", "aeiou"]

const longTitle = "with a long title that has to wrap, and Averylongwordthatcannotwrapanywhere"
const longText = `${longTitle}.${" More words follow, as in a real paragraph.".repeat(4)}`

/** A word that no application has, and that survives slugs and changes of case. */
function markerOf(step: number, field: number): string {
  const syllable = (n: number): string => `${consonants[n % 15]}${vowels[Math.floor(n / 15) % 5]}`
  return `kwi${syllable(field)}${syllable(step)}${consonants[Math.floor(step / 75) % 15]}`
}

export const hasMarker = (text: string): boolean => /kwi[a-z]{5}/i.test(text)

export const hasLongText = (text: string): boolean => text.includes(longTitle.slice(0, 12))

function identityOf({ site: { account }, visitor }: Occasion) {
  const name = visitor === "second" ? "benexplorer" : "annaexplorer"
  const own = { username: name, email: `${name}@example.com`, password: "Tr4vel-Lantern#58" }
  if (!account || visitor === "second") return own
  return {
    username: account.username ?? name,
    email: account.username ?? own.email,
    password: account.password,
  }
}

/** The fields to change. `indexes`: their positions in the previous release's form, so that markers stay the same. */
export function entriesFor(
  form: Form,
  indexes: readonly (number | undefined)[],
  occasion: Occasion,
): Entry[] {
  const firstText = form.fields.find(isText)
  return form.fields.flatMap((field, at) => {
    const index = indexes[at] ?? 74 - at
    const marker = markerOf(occasion.step, index)
    const isNeeded = field.isRequired || field === firstText || occasion.purpose !== "data"
    const values =
      credentialFor(field, form, occasion) ??
      (occasion.attempt === 2 && !isNeeded
        ? []
        : (choiceFor(field, form, occasion) ?? textFor(field, form, marker, index, occasion)))
    return values.length > 0 ? [{ field, values, marker }] : []
  })
}

const hintsOf = ({ name, label, placeholder, autocomplete }: Field): string =>
  `${name} ${label} ${placeholder} ${autocomplete}`.replace(/([a-z])([A-Z])|_/g, "$1 $2").toLowerCase()

const isEmail = (field: Field): boolean => field.type === "email" || /mail/.test(hintsOf(field))

/** No form may change the credentials, or the last sign-in would fail in both releases. */
function credentialFor(field: Field, form: Form, occasion: Occasion): readonly string[] | undefined {
  const { purpose, attempt } = occasion
  const { username, email, password } = identityOf(occasion)
  // A settings form must leave the password alone if that field stays empty.
  const staysEmpty = purpose === "data" && attempt === 0 && !field.isRequired && form.fields.some(isText)
  if (field.type === "password") return staysEmpty ? [] : [password]
  if (!isText(field)) return undefined
  if (purpose === "data") {
    if ([username, email].includes(field.value)) return []
    return passwordsIn(form).length > 0 && field.value === "" && form.fields.length === 2 && isEmail(field)
      ? [email]
      : undefined
  }
  if (purpose === "sign-in") {
    if (field !== form.fields.find(isText)) return []
    return isEmail(field) === (attempt === 0) ? [email, username] : [username, email]
  }
  if (isEmail(field)) return [email]
  const isOnlyName = field === form.fields.find(isText) && !form.fields.some(isEmail)
  return isOnlyName || /user|login|handle|account/.test(hintsOf(field)) ? [username] : undefined
}

/** Longer lists hold languages and time zones, whose change would affect every later page. */
const maxOptionsToChange = 12
const maxBoxesToChange = 6

function choiceFor(
  field: Field,
  form: Form,
  { purpose, attempt, step }: Occasion,
): readonly string[] | undefined {
  const { type, value, options } = field
  if (type === "checkbox") {
    if (field.isRequired || purpose === "sign-up") return value === "on" ? [] : ["on"]
    const boxes = form.fields.filter((other) => other.type === "checkbox")
    if (purpose === "sign-in" || attempt === 2) return []
    // A group may need one choice.
    if (attempt === 1)
      return boxes.length > 1 && field === boxes.find((box) => box.value === "off") ? ["on"] : []
    // One checkbox may hide the result and another reveal a feature, so each submission changes a different half.
    const position = boxes.indexOf(field)
    const changes =
      form.fields.length === 1 || (position < maxBoxesToChange && ((step % 5) + position) % 2 === 0)
    return changes ? [value === "on" ? "off" : "on"] : []
  }
  if (type === "select" || type === "radio") {
    if (value === "") return options.slice(0, 1)
    const others = options.filter((option) => option !== value)
    const changes = purpose === "data" && attempt === 0 && options.length <= maxOptionsToChange
    return changes && !/lang|locale/.test(hintsOf(field))
      ? others.slice(step % others.length).slice(0, 1)
      : []
  }
  if (type === "file") return field.isRequired || (attempt === 0 && purpose === "data") ? ["square.png"] : []
  return type === "range" || type === "color" ? [] : undefined
}

function textFor(
  field: Field,
  form: Form,
  marker: string,
  index: number,
  occasion: Occasion,
): readonly string[] {
  const { attempt, step, searchTerm } = occasion
  const { type, value, placeholder } = field
  const hints = hintsOf(field)
  const isProse = type === "textarea" || type === "editor"
  if (type === "search" || (form.fields.length <= 2 && /search|^q\b|query|keyword/.test(hints)))
    return [searchTerm]
  const isNumber =
    type === "number" ||
    /\b(numeric|decimal|amount|price|cost|quantity|qty|hours|estimated?|spent|score|limit)\b/.test(hints) ||
    /^[\d.]+$/.test(placeholder)
  const number = 2 + ((step * 7 + index * 3) % 17)
  // A setting keeps its value, unless it is plain text or a number: another address or key may break the site.
  if (value !== "" && !(isNumber && (Number(value) === 0 || attempt === 0))) {
    const isReplaceable = hasMarker(value) || /title|name|description|bio\b|about/.test(hints)
    if (!isReplaceable || attempt === 2 || !isText(field)) return []
  }
  if (isNumber && Number(value) > 0) return [String(Number(value) + 1), value]
  if (isNumber)
    return [...(attempt === 0 ? [`${number}.25`] : []), String(number), field.min || "1"].slice(
      /price|amount|cost/.test(hints) || attempt > 0 ? 0 : 1,
    )
  const dated = datesFor(field, form, occasion)
  if (dated) return dated
  if (isEmail(field) && !isProse) return [`${marker}@example.com`]
  if (!isProse && (type === "url" || /\b(url|website|link|homepage|webhook)\b|https?:/.test(hints)))
    return [`https://example.com/${marker}`]
  if (!isProse && /\b(image|cover|avatar|logo|photo)\b/.test(hints))
    return [`https://example.com/${marker}.png`]
  if (!isProse && /\b(domain|host(name)?)\b|\.com\b/.test(hints) && attempt < 2)
    return [`${marker}.example.com`]
  if (type === "tel" || /phone|mobile/.test(hints)) return ["+12025550123", "2025550123"]
  if (/\b(zip|postal)/.test(hints)) return ["10115"]
  if (/\bcolou?r\b/.test(hints)) return ["#336699"]
  const word = marker.replace("k", "K")
  const isIdentifier = !isProse && /\b(slug|user ?name|handle|code|key|identifier|alias|id)\b/.test(hints)
  // Further short fields may hold tags, each of whose words would become an entry.
  const isLong =
    occasion.isLong && !isIdentifier && (isProse || field === form.fields.find(isText) || /title/.test(hints))
  return [
    ...(isLong ? [`${word} ${isProse ? longText : longTitle}`] : []),
    ...(attempt === 0 && !isIdentifier ? [`${word} O'Neé & Co`, word, marker] : [marker, word, "1"]),
  ]
}

/** An end usually follows its start in a form. The second attempt gives all fields the same day. */
function datesFor(field: Field, form: Form, { site, attempt }: Occasion): readonly string[] | undefined {
  const isDate = (one: Field): boolean =>
    /date|time|month/.test(one.type) || (one.type === "text" && /\bdate\b|yyyy/.test(hintsOf(one)))
  if (!isDate(field)) return undefined
  const position = form.fields.filter(isDate).indexOf(field)
  const days = /birth|dob/.test(hintsOf(field)) ? -12_000 : ([position + 1, 0, position + 30][attempt] ?? 0)
  const date = new Date(Date.parse(site.today) + days * 86_400_000).toISOString().slice(0, 10)
  const time = `${10 + (position % 10)}:30`
  return [date, `${date}T${time}`, time, date.slice(0, 7), field.min]
}
