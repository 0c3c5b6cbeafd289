import { randomBytes } from "node:crypto"
import { fstatSync } from "node:fs"
import { constants } from "node:os"
import type { Command } from "commander"
import { durationOf, durationPattern } from "../../api/contract/durations.ts"
import { maxRunTimeout, type SessionSpec, shellQuoted, type WindowSize } from "../../api/contract/session.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { setRaw } from "../../lib/raw-terminal.ts"
import { commands } from "./command-table.ts"
import { send } from "./declared.ts"
import { RunSession } from "./run-session.ts"
import { type Common, client } from "./target.ts"

type Options = Common & {
  readonly region?: string
  readonly service?: string
  readonly timeout: string
  readonly reason: string
  readonly stdin: boolean
  readonly tty: boolean
}

export function addRun(program: Command): void {
  program
    .command("run <app> <command...>")
    .usage("<app> [options] -- <command...>")
    .description(commands.run.summary)
    .option("--server <url>", "the control plane's URL")
    .option("--region <region>", "by default, the first production region")
    .option("--service <name>", "the service of the Compose file whose container to use")
    .option("--timeout <duration>", "kill the command after this time, up to 24h", "1h")
    .option("--reason <why>", "saved to the audit log", "requested by an operator")
    .option("-n, --no-stdin", "do not forward input or allocate a terminal")
    .option("-T, --no-tty", "do not allocate a terminal")
    .showHelpAfterError("(put -- before the command: immunity run shop -- ls -l)")
    .action(run)
}

async function run(app: string, words: readonly string[], options: Options): Promise<void> {
  const { region, service, reason } = options
  const timeoutSeconds = parseTimeout(options.timeout)
  const runId = randomBytes(8).toString("hex")
  const command = words.length === 1 ? words[0] : words.map(quoted).join(" ")
  const spec = sessionSpec(options)
  await send(options, "run", { app, runId, command, region, service, reason, timeoutSeconds, ...spec })
  await attach(new RunSession(client(options), `/v1/apps/${app}/runs/${runId}/session`), spec)
}

async function attach(session: RunSession, spec: SessionSpec): Promise<void> {
  const { stdin, stdout } = process
  let signalCode: number | undefined
  const cancel = (signal: NodeJS.Signals): void => {
    signalCode ??= 128 + constants.signals[signal]
    session.cancel()
  }
  // A second signal exits immediately; the agent then stops the command after its client timeout.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, cancel)
  stdout.once("error", () => cancel("SIGPIPE"))
  if (spec.terminal) stdout.on("resize", () => session.resize(windowSize()))
  // A raw terminal ends only on a hangup. Forwarded as EOF, that could submit a half-typed line.
  if (spec.terminal) stdin.once("end", () => cancel("SIGHUP"))
  if (spec.stdin) session.forward(stdin)
  try {
    // Ctrl-C stays local until the command has started, so that it can cancel the wait.
    const result = await session.output((isLive) => {
      if (spec.terminal && stdin.readable) setRaw(isLive)
    })
    if ("exitCode" in result) process.exitCode = result.exitCode
    else if (signalCode !== undefined) process.exitCode = signalCode
    else throw new Stop(exit.broken, `the command failed: ${result.failure}`)
  } finally {
    if (spec.stdin) stdin.destroy()
  }
}

function sessionSpec({ stdin, tty }: Options): SessionSpec {
  const isNullDevice = !process.stdin.isTTY && fstatSync(0).isCharacterDevice()
  if (!stdin || isNullDevice) return { stdin: false }
  if (!tty || !process.stdin.isTTY || !process.stdout.isTTY) return { stdin }
  return { stdin, terminal: { ...windowSize(), term: process.env.TERM || "xterm" } }
}

const windowSize = (): WindowSize => ({
  rows: process.stdout.rows || 24,
  columns: process.stdout.columns || 80,
})

function parseTimeout(text: string): number {
  const timeout = new RegExp(durationPattern).test(text) ? durationOf(text) : 0
  if (timeout >= 1_000 && timeout <= maxRunTimeout) return Math.ceil(timeout / 1_000)
  throw new Stop(exit.usage, `--timeout must be a duration from 1s to 24h, such as 30m, not "${text}"`)
}

const quoted = (word: string): string => (/^[\w@%+=:,./-]+$/.test(word) ? word : shellQuoted(word))
