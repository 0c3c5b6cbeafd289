import { type Command, Help } from "commander"
import { exit, exitMeanings, Stop } from "../lib/exit.ts"
import { manualIndex } from "../lib/version.ts"
import { group } from "./groups.ts"

export const dailyCommands: Readonly<Record<string, string>> = {
  demo: "Watch a bad release being rolled back on this machine",
  service: "Set up this machine as a server: immunity service install",
  init: "Create immunity.yaml for the project in this folder, and deploy it",
  status: "Show the state of applications and whether action is needed",
  why: "Explain the latest decision",
  logs: "Print the logs of an application, instance or build",
  deploy: "Deploy a commit",
  rollback: "Roll back to an earlier release",
  lock: "List, set and release deployment locks",
  config: "Manage configuration and secrets",
  run: "Run a one-off command or console",
  backup: "Set up, take and list backups",
  serve: "Run the server in the foreground, without systemd",
  compare: "Use two commits in a browser, and report what changed",
}

/** Top-level commands that are also listed under a group: `immunity rollout halt` is `immunity halt`. */
export const groupedCommands: Readonly<Record<string, string>> = {
  app: "ls open watch release scale pause resume preview maintenance override services snapshot",
  rollout: "show timeline errors approve accept reject halt resume retry responses bisect verify",
  instances: "servers schedules drift replace pools drill",
  analysis: "analyze metrics record adoption dry-run automation incident replay judge simulate",
  admin: "doctor service chart agent router backup restore kill-switch user token webhook certificate audit",
  tools: "validate import export driver schema completion",
}

/** They work like any other, but only `immunity help advanced` lists them. */
export const advancedCommands: readonly string[] = [
  "record",
  "adoption",
  "automation",
  "incident",
  "replay",
  "metrics mine",
  "bisect",
  "verify",
  "export",
  "judge",
  "import kayenta",
  "driver",
  "chart",
]

const find = ({ commands }: Command, name: string): Command | undefined =>
  commands.find((command) => command.name() === name || command.aliases().includes(name))

/** Groups the commands, and replaces the top-level help with a summary that fits 80 by 24 characters. */
export function addHelp(program: Command): void {
  for (const [name, members] of Object.entries(groupedCommands)) {
    const commands = group(program, name).commands as Command[]
    commands.push(...members.split(" ").flatMap((member) => find(program, member) ?? []))
  }
  const advanced = advancedCommands.map((path) => commandAt(program, path.split(" ")))
  const visibleCommands = (parent: Command): Command[] =>
    new Help().visibleCommands(parent).filter((command) => !advanced.includes(command))
  for (const parent of program.commands) parent.configureHelp({ visibleCommands })
  program.helpInformation = () => summary(program)
  program
    .helpCommand(false)
    .command("help [topic...]")
    .description("Show help for a command, or for the topics advanced, exit-codes and manual")
    .action((topic: readonly string[]) => {
      if (topic.join() === "exit-codes") printExitCodes()
      else if (topic.join() === "advanced") printAdvanced(program)
      else if (topic.join() === "manual") process.stdout.write(`${manualIndex}\n`)
      else commandAt(program, topic).outputHelp()
    })
}

function summary(program: Command): string {
  const row = (name: string, text: string): string => `  ${name.padEnd(11)}${text}`
  return [
    "Usage: immunity [--version] <command> [options]",
    ...Object.entries(dailyCommands).map(([name, text]) => row(name, text)),
    "",
    ...Object.keys(groupedCommands).map((name) => row(name, group(program, name).description())),
    "For more, run: immunity help <command>, help advanced, or help manual\n",
  ].join("\n")
}

function commandAt(program: Command, topic: readonly string[]): Command {
  let command = program
  for (const [at, name] of topic.entries()) {
    const next = find(command, name)
    if (!next)
      throw new Stop(
        exit.usage,
        `unknown command "${topic.slice(0, at + 1).join(" ")}"; see: immunity help ${topic.slice(0, at).join(" ")}`.trim(),
      )
    command = next
  }
  return command
}

function printAdvanced(program: Command): void {
  process.stdout.write("Few installations need these commands; see docs/advanced.md.\n")
  for (const path of advancedCommands)
    process.stdout.write(`  ${path.padEnd(16)}${commandAt(program, path.split(" ")).description()}\n`)
}

function printExitCodes(): void {
  for (const [name, code] of Object.entries(exit))
    process.stdout.write(`${String(code).padStart(4)}  ${exitMeanings[name as keyof typeof exit]}\n`)
}
