import { endpointOf } from "./endpoint-name.ts"
import { isName } from "./flatten.ts"

/** Whether a change at this path, or at one above it, was accepted for this release. */
export function isAccepted(accepted: readonly string[], endpoint: string, path: string): boolean {
  return accepted.some((pattern) => {
    if (pattern.startsWith("log ")) return path.startsWith("log ") && path.includes(pattern.slice(4), 4)
    const [, template, bare = pattern] = /^([A-Z-]+ \/\S*) (.*)$/s.exec(pattern) ?? []
    if (template !== undefined && !coversEndpoint(template, endpoint) && !isSpelledOut(template, endpoint))
      return false
    return path === bare || path.startsWith(`${bare}.`) || path.startsWith(`${bare}[`)
  })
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

/** The entry of `responses.accept` that accepts exactly this change. */
export const acceptEntry = ({
  endpoint,
  path,
}: {
  readonly endpoint: string
  readonly path: string
}): string => (endpoint === "" ? path : `${endpoint} ${path}`)

/** Why a path cannot be accepted; undefined for a valid one. */
export function pathProblem(path: string): string | undefined {
  const bare = path.replace(/^[A-Z-]+ \/\S* /, "")
  const isValid =
    /^(status|errors|latency|disconnects|visitors|html|access|robots|canonical|header [a-z-]+|body([.[].{1,300})?)$/.test(
      bare,
    ) || /^(memory|files|connections|cpu|requests|log \S.{2,300})$/.test(path)
  return isValid
    ? undefined
    : `"${path}" is not a change that can be accepted. Use status, errors, latency, disconnects, visitors, body, ` +
        `body.FIELD, html, access, robots, canonical or ` +
        `"header NAME", optionally after an endpoint ("GET /items/:id status"); or requests, memory, files, connections, cpu or "log TEXT"`
}
