import * as segments from "./path-segments.ts"

/** The facts about a path so far that decide how its next segment is named. The router learns them from traffic. */
export type Parent = {
  readonly isPrefix: boolean
  readonly isSensitive: boolean
  readonly isTrpc: boolean
  readonly isVariable?: boolean
}

/** A segment as it appears in every endpoint's name: itself, `:id`, or a kind of file. `isFull`: no further words. */
export function segmentName(parent: Parent, segment: string, isFull = false): string {
  const hasDot = segment.includes(".")
  const word = hasDot ? segment.replace(segments.page, "") : segment
  if (
    parent.isVariable || parent.isSensitive
      ? segments.action.test(word)
      : !isFull && isFixed(parent, word, segment)
  )
    return segment
  const extension = hasDot ? segments.file.exec(segment)?.[1] : undefined
  return extension === undefined ? ":id" : `*.${extension}`
}

const isFixed = ({ isPrefix, isTrpc }: Parent, word: string, segment: string): boolean =>
  (segments.words.test(word) && !segments.code.test(word)) ||
  (isPrefix && (segments.version.test(segment) || segments.isLocale(segment))) ||
  (isTrpc && segments.procedure.test(segment))

export const parentAfter = (parent: Parent | undefined, segment: string): Parent => ({
  isPrefix: !parent || segments.prefix.test(segment) || (parent.isPrefix && segments.isLocale(segment)),
  isSensitive: segments.sensitive.test(segment),
  isTrpc: segment === "trpc",
})

/** The endpoint of a request where no traffic is known: `GET /items/:id`. */
export function endpointOf(method: string, target: string): string {
  const [path = "/"] = target.split(/[?#]/)
  let parent = parentAfter(undefined, "")
  const names = path
    .split("/")
    .slice(1, 12)
    .map((segment) => {
      const name = segmentName(parent, segment)
      parent = parentAfter(parent, name)
      return name
    })
  return `${method} /${names.join("/")}`
}
