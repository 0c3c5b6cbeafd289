import { writeFileSync } from "node:fs"
import { relative } from "node:path"
import { type Command, Help } from "commander"
import { commands } from "../src/api/contract/commands.ts"
import type { Definition } from "../src/api/contract/definition.ts"
import { type Operation, type Token, tokenFor } from "../src/api/contract/operation.ts"
import { reads } from "../src/api/contract/reads.ts"
import { createProgram } from "../src/cli/program.ts"
import { serviceRows, topLevelRows } from "../src/config/compose/keys.ts"
import { type Meaning, stateMeanings } from "../src/core/status/state-meanings.ts"
import { exit, exitMeanings } from "../src/lib/exit.ts"
import { type OwnMetric, ownMetrics } from "../src/telemetry/metric-list.ts"
import { type Input, inputs } from "../test/limits/inputs.ts"
import { pages } from "../test/manual/pages.ts"
import { engineTable } from "./engine-table.ts"
import { judgeTables } from "./judge-reference.ts"
import { manualFigures } from "./manual-figures.ts"
import { verificationTables } from "./verification-example.ts"
import { yamlReference } from "./yaml-reference.ts"

/** A `generated` part has lines of its own, and a `figure` stands within a sentence. */
const markedPart = /(<!-- (?:generated|figure): ([a-z][\w ]*) -->\n?).*?(<!-- end -->)/gs

type Row = readonly string[]

/** The pages of the manual whose tables or figures come from the code, as they should be. */
export async function references(): Promise<ReadonlyMap<string, string>> {
  const operations: readonly Operation[] = [...Object.values(reads), ...Object.values(commands)]
  const tables: Readonly<Record<string, readonly Row[]>> = {
    commands: [["Command", "Description"], ...rowsOf(await createProgram(), "")],
    "exit codes": [
      ["Exit code", "Meaning"],
      ...Object.entries(exit).map(([name, code]) => [String(code), exitMeanings[name as keyof typeof exit]]),
    ],
    limits: [["Input", "Limit"], ...inputs.flatMap(limitOf)],
    access: [
      ["operation", "no token", "push token", "server's token", "people with the role", "form on a page"],
      ...operations.map((operation) => [addressOf(operation), ...accessTo(operation)]),
    ],
    "compose service keys": composeKeys(serviceRows),
    "compose top keys": composeKeys(topLevelRows),
    ...judgeTables(),
    ...verificationTables(),
    metrics: [
      ["metric", "type", "labels", "description"],
      ...Object.entries<OwnMetric>(ownMetrics).map(([name, { type, labels = [], help }]) => [
        `\`${name}\``,
        type,
        labels.map((label) => `\`${label}\``).join(", "),
        help,
      ]),
    ],
  }
  const parts = {
    ...Object.fromEntries(Object.entries(tables).map(([name, rows]) => [name, table(rows)])),
    engines: engineTable(),
    states: stateTables(),
    keys: yamlReference(),
    ...manualFigures(),
  }
  const marked = pages.filter(({ text }) => text.match(markedPart))
  return new Map(marked.map(({ file, text }) => [file, filled(text, parts)]))
}

const limitOf = ({ name, unit, max }: Input): readonly Row[] =>
  max === undefined ? [] : [[name, `${max.toLocaleString("en")} ${unit}`.trim()]]

/** A table for each group of states, with a row for each cause of a state. */
const stateTables = (): string =>
  Object.entries(stateMeanings)
    .map(([heading, states]) => {
      const rows = Object.entries<readonly Meaning[]>(states).flatMap(([name, meanings]) =>
        meanings.map(({ means, see }) => [name, see ? `${means} ([details](${linkTo(see)}))` : means]),
      )
      return `### ${heading}\n\n${table([["Status", "Meaning"], ...rows])}`
    })
    .join("\n")

/** As a link on docs/operate/troubleshooting.md, which has the tables of states. */
const linkTo = (page: string): string => relative("docs/operate", page).replace(/^troubleshooting\.md/, "")

const composeKeys = (rows: typeof serviceRows): readonly Row[] => [
  ["Keys", "Treatment", "Note"],
  ...rows.map(([keys, { treatment, note, except }]) => [
    quoted(keys.split(" ")),
    except ? `${treatment}, except ${quoted(except)}` : treatment,
    note,
  ]),
]

const quoted = (words: readonly string[]): string => words.map((word) => `\`${word}\``).join(", ")

const addressOf = ({ method, path }: Operation): string => `\`${method.toUpperCase()} ${path}\``

const tokens: readonly Token[] = ["none", "push", "server"]

function accessTo(operation: Operation & Pick<Definition, "label">): Row {
  const needed = tokens.indexOf(tokenFor(operation.method, operation.token))
  const allowed = tokens.map((_, shown) => (shown >= needed ? "allowed" : "refused"))
  return [...allowed, operation.role ?? "none needed", operation.label === undefined ? "none" : "signed in"]
}

const filled = (page: string, parts: Readonly<Record<string, string>>): string =>
  page.replace(markedPart, (_, start: string, name: string, end: string) => {
    if (parts[name] === undefined)
      throw new Error(`the marker "${name}" must be one of ${Object.keys(parts).join(", ")}`)
    return `${start}${parts[name]}${end}`
  })

const table = ([head = [], ...rows]: readonly Row[]): string =>
  [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.map(escaped).join(" | ")} |\n`).join("")

const escaped = (cell: string): string => cell.replaceAll("|", "\\|")

/** A row for each command that does something itself: one with options, or without commands below it. */
function rowsOf(command: Command, path: string): readonly Row[] {
  const usage = command.usage().replace(/\[(options|command)\] ?/g, "")
  // Unlike the command's own help, this includes the advanced commands.
  const visible = new Help().visibleCommands(command)
  const below = command.commands
    .filter((one) => visible.includes(one))
    .filter((one) => one.name() !== "complete" && one.parent === command)
    .flatMap((one) => rowsOf(one, `${path}${one.name()} `))
  const isCommand = path !== "" && (command.options.length > 0 || below.length === 0)
  const name = `${path}${usage}`.trim()
  return isCommand ? [[`\`${name}\``, command.description()], ...below] : below
}

if (import.meta.main) for (const [page, text] of await references()) writeFileSync(page, text)
