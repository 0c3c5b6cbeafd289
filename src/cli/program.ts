import { Command } from "commander"
import { version } from "../lib/version.ts"

type Section = () => Promise<(program: Command) => void>

const server: Section = async () => (await import("./local/server-commands.ts")).addServerCommands
const store: Section = async () => (await import("./local/store-commands.ts")).addStoreCommands
const status: Section = async () => (await import("./remote/status-commands.ts")).addStatusCommands
const remote: Section = async () => (await import("./remote/commands.ts")).addRemoteCommands
const local: Section = async () => (await import("./local/commands.ts")).addLocalCommands

/** The commands of the sections `server` and `store`, which need none of the remote commands. */
const serverCommands = ["demo", "serve", "agent", "router", "chart", "backup", "restore", "doctor"]

/** Builds the command line. Loading stops as soon as the command that `args` names is defined. */
export async function createProgram(args: readonly string[] = []): Promise<Command> {
  const partial = emptyProgram()
  for (const load of serverCommands.includes(args[0] ?? "") ? [server, store] : [status, remote]) {
    const addCommands = await load()
    addCommands(partial)
    if (args[0] === "agent" || defines(partial, args)) return partial
  }
  // Help lists commands in the order in which they were added.
  const program = emptyProgram()
  for (const load of [server, store, status, remote, local]) {
    const addCommands = await load()
    addCommands(program)
  }
  if (defines(program, args)) return program
  const { default: addCompletions } = await import("@bomb.sh/tab/commander")
  addCompletions(program, { completionCommandName: "completion" })
  const { addHelp } = await import("./help.ts")
  addHelp(program)
  return program
}

const emptyProgram = (): Command =>
  new Command("immunity")
    .version(version, "--version")
    // Options after a subcommand belong to the subcommand.
    .enablePositionalOptions()
    .exitOverride()
    .configureHelp({ sortSubcommands: false })
    .showHelpAfterError("(see: immunity help)")

/** A command with subcommands does not count, because a later section may add more. */
function defines(parent: Command, [name, ...rest]: readonly string[]): boolean {
  const command = parent.commands.find((known) => known.name() === name)
  return command !== undefined && (command.commands.length === 0 || defines(command, rest))
}
