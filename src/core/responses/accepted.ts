import type { Change } from "../model/finding.ts"
import { crashesEntry, resourceNames } from "../model/history.ts"
import { queuedCheckEntries } from "../model/queued-checks.ts"
import type { Rule } from "../model/rule.ts"
import { signalNames, signalTable } from "../model/signal-table.ts"
import { endpointOf } from "./endpoint-name.ts"
import { isName } from "./flatten.ts"
import { responseRules } from "./rules.ts"

/**
 * Whether a change was accepted for this release. An entry with a variant, such as `body=smaller`, covers only that.
 * One without covers all variants, and the paths below it.
 */
export function isAccepted(accepted: readonly string[], { endpoint, path, variant }: Change): boolean {
  return accepted.some((entry) => {
    if (entry.startsWith("log ")) return path.startsWith("log ") && path.includes(entry.slice(4), 4)
    const named = changeAt(entry, endpoint)
    if (named === undefined) return false
    if (variant !== undefined && named === `${path}=${variant}`) return true
    return path === named || path.startsWith(`${named}.`) || path.startsWith(`${named}[`)
  })
}

/** Whether an endpoint is meant to return another status, so that it no longer has to work. */
export const isRetired = (accepted: readonly string[], endpoint: string): boolean =>
  accepted.some((entry) => /^status(=|$)/.test(changeAt(entry, endpoint) ?? ""))

/** Whether an entry names an endpoint as removed, so that nobody is expected to use it again. */
export const isRemoved = (accepted: readonly string[], endpoint: string): boolean =>
  accepted.some((entry) => !isBlanket(entry) && /^status=(404|410)$/.test(changeAt(entry, endpoint) ?? ""))

/** An entry without its endpoint; undefined if it is about another one. */
function changeAt(entry: string, endpoint: string): string | undefined {
  const [, template, named = entry] = /^([A-Z-]+ \/\S*) (.*)$/s.exec(entry) ?? []
  const applies =
    template === undefined || coversEndpoint(template, endpoint) || isSpelledOut(template, endpoint)
  return applies ? named : undefined
}

/** Up to 42252ea, comparisons of responses kept slugs and file names, so existing entries may have them. */
function isSpelledOut(template: string, endpoint: string): boolean {
  const [method = "", path = ""] = template.split(" ")
  return (
    /^(GET|HEAD)$/.test(method) &&
    !/[#?]/.test(path) &&
    !path.split("/").some(isName) &&
    endpointOf(method, path) === endpoint
  )
}

/**
 * A segment such as `:id` stands for any one segment, and a final `*` for the rest of the path. A path without an
 * operation covers all of its operations, and a locale or tenant covers the others that share its placeholder.
 */
export function coversEndpoint(template: string, endpoint: string): boolean {
  const [wantedPath = "", wantedOperation] = template.split("#")
  const [actualPath = "", operation] = endpoint.split("#")
  if (wantedOperation !== undefined && wantedOperation !== operation) return false
  const isPrefix = wantedPath.endsWith("/*")
  // Frameworks disagree about a trailing slash, and operators rarely type it.
  const segmentsOf = (path: string): readonly string[] =>
    (isPrefix ? path : path.replace(/(?<=\S)\/$/, "")).split("/")
  const [wanted, actual] = [segmentsOf(wantedPath), segmentsOf(actualPath)]
  if (isPrefix ? actual.length < wanted.length : actual.length !== wanted.length) return false
  return wanted.slice(0, isPrefix ? -1 : undefined).every((segment, i) => coversSegment(segment, actual[i]))
}

const coversSegment = (wanted: string, actual: string | undefined): boolean =>
  wanted === actual ||
  (wanted.startsWith(":") && actual !== "") ||
  actual === ":tenant" ||
  (actual === ":locale" && /^[a-z]{2}([-_]\w+)?$/.test(wanted))

/** Whether an entry switches a whole check off, instead of naming a path, a field or a message that changed. */
export function isBlanket(pattern: string): boolean {
  if (pattern.startsWith("log "))
    return ["error:", "exception", "fatal", "panic"].some((word) =>
      word.includes(pattern.slice(4).trim().toLowerCase()),
    )
  const [, template = "/*", bare = pattern] = /^[A-Z-]+ (\/\S*) (.*)$/s.exec(pattern) ?? []
  return /^(\/(:[^/]*|\*))+$/.test(template) && !/^(header |body[.[])/.test(bare)
}

/** The entry of `accept` that accepts exactly this change. */
export const acceptEntry = ({ endpoint, path, variant }: Change): string =>
  `${endpoint === "" ? "" : `${endpoint} `}${path}${variant === undefined ? "" : `=${variant}`}`

const placeholders: Readonly<Record<string, string>> = {
  "body.FIELD": "body[.[].{1,300}",
  "header NAME": "header [a-z-]+",
  "log TEXT": "log \\S.{2,300}",
}

const rules: readonly Rule[] = [
  ...Object.values(responseRules).map((rule) => ({ ...rule, isPerEndpoint: true })),
  ...signalNames.flatMap((name) => Object.values<Rule>(signalTable[name].rules)),
]

/** The names of the rules, with `header NAME` standing for all headers. */
const namesOf = (isPerEndpoint: boolean): readonly string[] => [
  ...new Set([
    ...rules.flatMap((rule) =>
      (rule.isPerEndpoint ?? false) === isPerEndpoint ? rule.path.replace(/^header .*/, "header NAME") : [],
    ),
    ...(isPerEndpoint ? [] : [...resourceNames, crashesEntry]),
  ]),
]

const patternOf = (names: readonly string[]): string =>
  names.map((name) => placeholders[name] ?? name).join("|")

const [perEndpoint, others] = [namesOf(true), namesOf(false)]

const ofChecks = Object.values(queuedCheckEntries)

export const isMigrationEntry = (entry: string): boolean =>
  new RegExp(`^(${queuedCheckEntries.migration.pattern})$`).test(entry)

const validEntry = new RegExp(
  `^(([A-Z-]+ /\\S* )?(${patternOf(perEndpoint)})(=[\\w@$ -]{1,80})?|${patternOf(others)}|${ofChecks.map(({ pattern }) => pattern).join("|")})$`,
)

/** Why a path cannot be accepted; undefined for a valid one. */
export function pathProblem(path: string): string | undefined {
  if (validEntry.test(path)) return undefined
  return (
    `"${path}" is not a change that can be accepted. Use ${perEndpoint.join(", ")}, optionally after an endpoint ` +
    `and with a variant ("GET /items/:id status=404"); or ${others.join(", ")}; or the entry of a finding before traffic, such as ${ofChecks.map(({ example }) => `"${example}"`).join(" or ")}`
  )
}
