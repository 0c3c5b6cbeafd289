import type { Command } from "commander"
import type { TSchema } from "typebox"
import type { Definition, Given } from "../../api/contract/definition.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { group } from "../groups.ts"
import { type CommandName, commands } from "./command-table.ts"
import { timeoutOf } from "./follow.ts"
import { base, type Common, client, split } from "./target.ts"

/** Receives the arguments, then the options, as commander passes them. */
// biome-ignore lint/suspicious/noExplicitAny: commander types no arguments either
export type Run = (...given: any[]) => Promise<void>

/** Overrides for a command: `run` replaces the whole action, `print` only its output. */
export type Own = {
  readonly run?: Run
  // biome-ignore lint/suspicious/noExplicitAny: each command has its own response type
  readonly print?: (response: any) => void
}

/** Adds a command of the table: it asks for confirmation, sends the request and prints the response. */
export function declare(program: Command, name: CommandName, own: Own = {}): void {
  const { cli }: Definition = commands[name]
  if (cli) declareAs(cli.usage, program, name, own)
  if (cli?.formerUsage) declareAs(cli.formerUsage, program, name, own)
}

function declareAs(usage: string, program: Command, name: CommandName, { run, print: format }: Own): void {
  const definition: Definition = commands[name]
  const { cli } = definition
  const [, path = "", verb = "", places = ""] = /^((?:\S+ )*?)(\S+)((?: [<[].*)?)$/.exec(usage) ?? []
  const parent = path.trim() === "" ? program : group(program, path.trim())
  const command = base(parent, verb + places, definition.summary, { hidden: usage === cli?.formerUsage })
  const taken = new Set(command.registeredArguments.map((argument) => argument.name()))
  const options = optionsOf(definition).filter(({ field }) => !taken.has(field))
  for (const { flag, help, required, fallback, isList } of options) {
    if (isList)
      command.option(flag, help, (value: string, before: readonly string[] = []) => [...before, value])
    else if (required && fallback === undefined) command.requiredOption(flag, help)
    else command.option(flag, help, fallback)
  }
  // Scripts pass it to every command, including those that ask nothing.
  command.addOption(
    command
      .createOption("--yes", "do not ask for confirmation")
      .hideHelp(!("reason" in definition.body.properties)),
  )
  if (cli?.waits)
    command
      .option("--detach", "do not wait for the result")
      .option(
        "--timeout <duration>",
        "how long to wait, such as 90s, 30m or 2h; the operation continues afterwards",
        "1h",
      )
  command.action(
    run ??
      (async () => {
        const given = { ...argumentsOf(command), ...valuesOf(command, options) }
        await consent(command.opts(), `${usage.replace(/ [<[].*/, "")} ${command.args.join(" ")}`, [
          ...(definition.consequences?.(given) ?? []),
        ])
        const response = await send(command.opts(), name, given)
        print(command.opts(), response, () => (format ? format(response) : line("accepted")))
      }),
  )
}

/** Sends a command with the values of its path and its body. */
export function send<Body = object>(options: Common, name: CommandName, given: Given): Promise<Body> {
  const { method, path, body }: Definition = commands[name]
  const address = path.replaceAll(/\{(\w+)\}/g, (_, place: string) =>
    encodeURIComponent(String(given[place])),
  )
  const fields = Object.entries(given).filter(([field]) => field in body.properties)
  return client(options).send(method, address, Object.fromEntries(fields))
}

type Option = {
  readonly field: string
  readonly flag: string
  readonly help: string
  readonly required: boolean
  readonly fallback: string | undefined
  /** The option may be repeated. */
  readonly isList: boolean
  /** The most minutes that a duration may have. */
  readonly maximum: number
}

/** An option for each field of the body, and for each place that only an option names. */
function optionsOf({ path, body, cli }: Definition): readonly Option[] {
  const known = Object.entries<TSchema>(body.properties)
  const places = Object.keys(cli?.options ?? {}).filter((field) => !(field in body.properties))
  return [...places.map((field) => [field, {}] as const), ...known].map(([field, schema]) => {
    const { type, title = field, description = "" } = schema as Readonly<Record<string, string>>
    const { maximum = Number.POSITIVE_INFINITY } = schema as Partial<Option>
    const [flag = type === "boolean" ? `--${field}` : `--${field} <${title}>`, help = description] =
      cli?.options?.[field] ?? []
    const required = path.includes(`{${field}}`) || (body.required ?? []).includes(field)
    return {
      field,
      flag,
      help,
      required,
      fallback: cli?.defaults?.[field],
      isList: type === "array" && cli?.options?.[field] !== undefined,
      maximum,
    }
  })
}

/** The values of options by their fields; a duration becomes minutes. */
function valuesOf(command: Command, options: readonly Option[]): Given {
  const given = options.map((option) => {
    const [name = ""] = option.flag.split(" ")
    const value = command.opts()[name.slice(2)]
    return [
      option.field,
      option.flag.endsWith("<duration>") && value ? minutesOf(name, value, option.maximum) : value,
    ]
  })
  return Object.fromEntries(given.filter(([, value]) => value !== undefined))
}

function minutesOf(name: string, value: string, max: number): number {
  const minutes = timeoutOf(value) / 60_000
  if (minutes > 0 && minutes <= max) return minutes
  throw new Stop(exit.usage, `${name} must be more than 0m and at most ${max}m, not "${value}"`)
}

/** The values of arguments by their names; `papi#7` names an application and the number of a rollout. */
function argumentsOf(command: Command): Given {
  const named = command.registeredArguments.map((argument, at) => [
    argument.name(),
    command.processedArgs[at],
  ])
  const { rollout, ...rest } = Object.fromEntries(named)
  if (rollout === undefined) return rest
  const { app, number } = split(rollout)
  return { ...rest, app, n: number }
}
