import type { Yaml } from "./document.ts"
import { dash, quote, space } from "./explain.ts"
import type { File } from "./schema.ts"

/** Finds characters that word processors put into commands and texts. */
export function checkTypography(yaml: Yaml, file: File): void {
  const commands: readonly (readonly [readonly string[], string | undefined])[] = [
    [["start"], file.start],
    [["build", "command"], file.build?.command],
    typeof file.release === "object" ? [["release", "run"], file.release.run] : [["release"], file.release],
    ...Object.entries(file.processes ?? {}).map(([name, process]) =>
      typeof process === "string"
        ? ([["processes", name], process] as const)
        : ([["processes", name, "start"], process.start] as const),
    ),
    [["test"], file.test],
    ...Object.entries(file.tests ?? {}).map(([name, { run }]) => [["tests", name, "run"], run] as const),
  ]
  for (const [path, command = ""] of commands) {
    // A lookalike in the program's name is an error; further on, it may be part of printed text.
    const first = /^\s*([^ \t\n=]+)(?=[ \t\n]|$)/.exec(command)?.[1] ?? ""
    for (const [pattern, remedy] of [
      [space, "this is no space to a shell, but a letter: write an ordinary space"],
      [quote, "this is no quotation mark to a shell, but a letter: write ' or \""],
      [dash, "this dash begins no option, it is a letter to a shell: write - or --"],
    ] as const)
      if (pattern.test(command))
        yaml.problemIn("C107", path, pattern, remedy, pattern.test(first) ? "error" : "warning")
  }
  checkQuotes(yaml, file, "run")
  checkQuotes(yaml, file, "build")
}

function checkQuotes(yaml: Yaml, file: File, section: "run" | "build"): void {
  for (const [name, text] of Object.entries(file[section]?.env ?? {}))
    if (/^[“”„‘’‚].*[“”‘’]$/s.test(text))
      yaml.problemIn(
        "C107",
        [section, "env", name],
        quote,
        'this mark becomes part of the value: write "',
        "warning",
      )
}
