import type { Template } from "../../core/model/compose/model.ts"

/** Absent: any. */
export type Match = {
  readonly hosts?: readonly Template[] | undefined
  readonly prefix?: Template | undefined
}

const token = /\s*(?:(\|\||&&|[()])|(\w+)\(((?:`[^`]*`|"[^"]*"|[ ,])*)\))/gy
const anyHost = /^\^?(\{\w+:)?\.[*+]\}?\$*$/
const maxLength = 2_000
const maxMatches = 50

/** The alternatives of a router's rule. Undefined if it needs more than hosts and beginnings of paths. */
export function matchesOf(written: Template): readonly Match[] | undefined {
  const rule = written.trim().replaceAll(/\s+/g, " ")
  const tokens = rule.length > maxLength ? [] : [...rule.matchAll(token)]
  if (tokens.map(([whole]) => whole).join("") !== rule) return undefined
  let at = 0
  const skip = (operator: string): boolean => tokens[at]?.[1] === operator && ++at > 0

  function either(): readonly Match[] | undefined {
    let all = both()
    while (all && skip("||")) {
      const more = both()
      all = more && [...all, ...more]
    }
    return all
  }

  function both(): readonly Match[] | undefined {
    let all = single()
    while (all && skip("&&")) {
      const more = single()
      all = more && combined(all, more)
    }
    return all
  }

  function single(): readonly Match[] | undefined {
    if (skip("(")) {
      const inner = either()
      return skip(")") ? inner : undefined
    }
    const [, , name = "", list = ""] = tokens[at++] ?? []
    return matcher(
      name.toLowerCase(),
      [...list.matchAll(/`([^`]*)`|"([^"]*)"/g)].map(([, a, b]) => a ?? b ?? ""),
    )
  }

  const matches = either()
  return at === tokens.length ? matches : undefined
}

function matcher(name: string, values: readonly Template[]): readonly Match[] | undefined {
  if (values.length === 0) return undefined
  if (name === "host" || name === "hostheader") return [{ hosts: values }]
  if (name === "hostregexp") return values.every((value) => anyHost.test(value)) ? [{}] : undefined
  if (name !== "pathprefix" || values.some((value) => !/^[/$]/.test(value) || /(?<!\$)\{/.test(value)))
    return undefined
  return values.map((prefix) => (prefix === "/" ? {} : { prefix }))
}

function combined(left: readonly Match[], right: readonly Match[]): readonly Match[] | undefined {
  if (left.length * right.length > maxMatches) return undefined
  const conflicts = left.some((a) => right.some((b) => (a.hosts && b.hosts) || (a.prefix && b.prefix)))
  return conflicts ? undefined : left.flatMap((a) => right.map((b) => ({ ...a, ...b })))
}
