import { portInside } from "../../ports/containers.ts"

/** Words that only a shell can run, or that an image may lack as a program. */
const builtin =
  /^\s*(\.|:|\[|cd|command|done|echo|eval|exec|exit|export|false|fi|kill|printf|pwd|read|set|source|test|time|trap|true|ulimit|umask|unset|wait)(\s|$)/

/** Splits plain commands into words, since small images have no shell; all others run with `sh`. */
export function wordsOf(command: string, port: number = portInside): readonly string[] {
  const expanded = command.replace(/\$PORT\b|\$\{PORT(:?-\d+)?\}/g, String(port))
  const isPlain = /^[\w@%+=:,./ -]+$/.test(expanded) && !/^\s*(\w+=|(exec|exit) )/.test(command)
  return isPlain ? expanded.trim().split(/\s+/) : ["sh", "-c", execLast(command)]
}

const literalWord = /[ \t]*((?:[\w@%+=:,./-]|'[^']*'|\\'|\$PORT\b|\$\{PORT(?::?-\d+)?\})+)(?=[ \t]|\s*$)/gy

/**
 * The plain and single-quoted words with which a command begins, without their quotes. `isWhole`: they are all of it,
 * so it needs no shell.
 */
export function literalWordsOf(
  command: string,
  port: number,
): { readonly words: readonly string[]; readonly isWhole: boolean } {
  const matches = [...command.trim().matchAll(literalWord)]
  const words = matches.map(([, word = ""]) =>
    word.replaceAll(/'([^']*)'|\\(')|\$\{[^}]*\}|\$PORT/g, (_, quoted, quote) => quoted ?? quote ?? port),
  )
  const isAll = matches.map(([text]) => text).join("") === command.trim()
  return { words, isWhole: isAll && words.length > 0 && !builtin.test(command) && !/^\s*\w+=/.test(command) }
}

/** A shell as process 1 ignores SIGTERM, so the last program of a simple command list replaces it. */
export function execLast(command: string): string {
  if (/\$\(|`|\btrap\b/.test(command)) return command
  const masked = command.replace(/\\.|'[^']*'|"(?:\\.|[^"\\])*"|\$\{[^}]*\}|>&/gs, (text) =>
    "%".repeat(text.length),
  )
  if (/[|&(){}#\n]/.test(masked.trimEnd().replaceAll("&&", ""))) return command
  const at = /^(?:.*(?:&&|;))?\s*(?:\w+=\S*\s*)*/.exec(masked)?.[0].length ?? 0
  const last = command.slice(at)
  return /^[\w./]/.test(last) && !builtin.test(last) ? `${command.slice(0, at)}exec ${last}` : command
}
