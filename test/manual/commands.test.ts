import { readFileSync } from "node:fs"
import type { Command } from "commander"
import { expect, it } from "vitest"
import { benchmarks } from "../../scripts/benchmarks.ts"
import { runs, suites } from "../../scripts/suites.ts"
import { createProgram } from "../../src/cli/program.ts"
import { blocks, pages, proseOf } from "./pages.ts"

const program = await createProgram()

const shellLines = blocks
  // A guide's test runs its `sh` blocks, so the commands that it must not run are marked as text.
  .filter(({ language }) => language === "sh" || language === "text")
  .flatMap(({ file, code }) =>
    code
      .replaceAll("\\\n", " ")
      .split("\n")
      .map((line) => ({ file, line, isComplete: !line.includes("…") })),
  )
/** Prose may name a command without its arguments. */
const mentions = pages.flatMap(({ file, text }) =>
  [...proseOf(text).matchAll(/`([^`\n]+)`/g)].map(([, line = ""]) => ({ file, line, isComplete: false })),
)

const invocation =
  /(?:^|[|&(] *|sudo |npx |=\S+ |-- |exec \S+ )immunity ((?:'[^']*'|"[^"]*"|\$\(.*?\)|[^|&;<>)])+)/g

const argumentsOf = (text: string) =>
  (text.replace(/(^| )#.*/, "").match(/(?:'[^']*'|"[^"]*"|\$\(.*?\)|\S)+/g) ?? []).filter(
    (word) => word !== "…",
  )

function problemOf(command: Command, words: readonly string[], isComplete: boolean): string | undefined {
  const [first = "", ...rest] = words
  if (first === "help") return undefined
  const below = command.commands.find((one) => [one.name(), ...one.aliases()].includes(first))
  if (below) return problemOf(below, rest, isComplete)
  const flags = ["--help", ...command.options.flatMap(({ long, short }) => [long, short])]
  const operands: string[] = []
  for (let at = 0; at < words.length; at++) {
    const word = (words[at] ?? "").replace(/^\[/, "")
    if (word === "--") return undefined
    const [flag = "", value] = word.split("=")
    if (!/^--?[a-z]/i.test(word)) operands.push(word)
    else if (!flags.includes(flag)) return `unknown option ${flag}`
    else if (
      value === undefined &&
      command.options.some((one) => one.required && [one.long, one.short].includes(flag))
    )
      at++
  }
  const declared = command.registeredArguments
  if (operands.length > declared.length && !declared.at(-1)?.variadic) return `unexpected ${operands.at(-1)}`
  const missing = declared.slice(operands.length).find(({ required }) => required)
  return isComplete && missing ? `missing ${missing.name()}` : undefined
}

it.each([
  ["lock release shop --force", "unknown option --force"],
  ["lock open shop", "unexpected shop"],
  ["undo", "unexpected undo"],
  ["config import shop --reason 'a b'", "missing file"],
])("the check rejects: immunity %s", (line, problem) => {
  expect(problemOf(program, argumentsOf(line), true)).toBe(problem)
})

it("every immunity command of the pages has the subcommands, options and arguments of the real one", () => {
  const commands = [...shellLines, ...mentions].flatMap(({ file, line, isComplete }) =>
    [...line.matchAll(invocation)].map(([, text = ""]) => ({
      file,
      line,
      problem: problemOf(program, argumentsOf(text), isComplete),
    })),
  )
  expect(commands.length).toBeGreaterThan(400)
  expect(commands.filter(({ problem }) => problem !== undefined)).toEqual([])
})

it("no block of commands escapes the check for lack of a language", () => {
  const unmarked = blocks.filter(
    ({ language, code }) => language === "" && /^(\.\/bin\/)?immunity [a-z]/m.test(code),
  )
  expect(unmarked).toEqual([])
})

it("every npm script, suite and benchmark that the pages name exists", () => {
  const { scripts } = JSON.parse(readFileSync("package.json", "utf8"))
  const menus = { suite: Object.keys({ ...suites, ...runs }), bench: Object.keys(benchmarks) }
  const named = [...shellLines, ...mentions].flatMap(({ file, line }) =>
    [...line.matchAll(/\bnpm run (?:--silent )?([a-z:-]+)(?![\w:-])(?: -- ([a-z-]+))?/g)].map(
      ([, script = "", entry]) => ({ file, script, entry }),
    ),
  )
  expect(named.length).toBeGreaterThan(40)
  expect(named.filter(({ script }) => !(script in scripts))).toEqual([])
  for (const [script, entries] of Object.entries(menus))
    expect(named.filter((one) => one.script === script && one.entry && !entries.includes(one.entry))).toEqual(
      [],
    )
})
