import type { Command } from "commander"
import { exit, exitMeanings, Stop } from "../lib/exit.ts"
import { group } from "./groups.ts"

export const dailyCommands: Readonly<Record<string, string>> = {
  demo: "Watch a bad release being rolled back on this machine",
  compare: "Use two commits in a browser, and report what changed",
  analyze: "Compare a canary with its baseline, wherever they are deployed",
  init: "Create immunity.yaml for the project in this folder",
  serve: "Run the server and its dashboard",
  status: "Show the state of applications and whether action is needed",
  why: "Explain the latest decision",
  logs: "Print the logs of an application, instance or build",
  deploy: "Deploy a commit",
  rollback: "Roll back to an earlier release",
  lock: "List, set and release deployment locks",
  config: "Manage configuration and secrets",
  scale: "Change the number of instances",
  run: "Run a one-off command or console",
}

/** Top-level commands that are also listed under a group: `immunity rollout halt` is `immunity halt`. */
export const groupedCommands: Readonly<Record<string, string>> = {
  app: "ls open watch release pause resume preview maintenance override services snapshot",
  rollout: "show timeline errors approve accept reject halt resume retry responses bisect verify",
  instances: "servers schedules drift replace pools drill",
  analysis: "metrics record adoption dry-run automation incident replay judge simulate",
  admin: "doctor service chart agent router backup restore kill-switch user token webhook certificate audit",
  tools: "validate import export driver schema completion",
}

const find = ({ commands }: Command, name: string): Command | undefined =>
  commands.find((command) => command.name() === name || command.aliases().includes(name))

/** Groups the commands, and replaces the top-level help with a summary that fits 80 by 24 characters. */
export function addHelp(program: Command): void {
  for (const [name, members] of Object.entries(groupedCommands)) {
    const commands = group(program, name).commands as Command[]
    commands.push(...members.split(" ").flatMap((member) => find(program, member) ?? []))
  }
  program.helpInformation = () => summary(program)
  program
    .helpCommand(false)
    .command("help [topic...]")
    .description("Show help for a command, or list the exit codes with: help exit-codes")
    .action((topic: readonly string[]) =>
      topic.join() === "exit-codes" ? printExitCodes() : printHelp(program, topic),
    )
}

function summary(program: Command): string {
  const row = (name: string, text: string): string => `  ${name.padEnd(11)}${text}`
  return [
    "Usage: immunity [--version] <command> [options]",
    ...Object.entries(dailyCommands).map(([name, text]) => row(name, text)),
    "",
    ...Object.keys(groupedCommands).map((name) => row(name, group(program, name).description())),
    "For subcommands and options, run: immunity help <command>\n",
  ].join("\n")
}

function printHelp(program: Command, topic: readonly string[]): void {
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
  command.outputHelp()
}

function printExitCodes(): void {
  for (const [name, code] of Object.entries(exit))
    process.stdout.write(`${String(code).padStart(4)}  ${exitMeanings[name as keyof typeof exit]}\n`)
}
