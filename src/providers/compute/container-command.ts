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
