/** Stands for a part of a text that differs in every run. */
export const masked = "…"

const varying: readonly RegExp[] = [
  // Each release has its own folder, which an error message may name.
  /immunity-throwaway-\w+/g,
  /(?<![\w+/=.-])(?=[\w+/=.-]{0,200}\d)(?=[\w+/=.-]{0,200}[A-Z]{2})[\w+/=.-]{40,}/g,
  /\b\d{4}-\d\d-\d\dT\d\d:\d\d[\d:.]*(Z|[+-][\d:]+)?|\b\d{8}T\d{6}Z?/g,
  /\b\d\d?:\d\d(:\d\d([.,]\d+)?)?( ?[ap]\.?m\b\.?)?/gi,
  /\b[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\b/gi,
  /\b(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{7,}\b|\b1\d{9}(\d{3})?(\.\d+)?\b/g,
  /(?<![\w+=-])(?=[\w+=-]{0,200}\d)(?=[\w+=-]{0,200}[A-Z])[\w+=-]{16,}/g,
  /\b(\d+|an?|one|(a )?few|less than an?|about an?) ?(s|m|secs?|seconds?|mins?|minutes?|moments?)(,? \d+ \w+)? (ago|from now)\b|\b(just|right) now\b/gi,
  /\b\d+(\.\d+)? ?ms\b|\b(\d+h)?\d+m\d+s\b/g,
]

/** A text without identifiers, tokens and times. One repetition does not reveal all of them. */
export const mask = (text: string): string =>
  varying.reduce((rest, pattern) => rest.replace(pattern, masked), text)

/** Equal for two texts that differ only in numbers. */
export const withoutNumbers = (text: string): string => text.replace(/[-−]?\d+([.,]\d+)*/g, "#")

/** Equal for two texts that differ only in the entry that they are about. */
export const withoutMarkers = (text: string): string => text.replace(/kwi[a-z]{5}/gi, "*")
