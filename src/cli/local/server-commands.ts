import type { Command } from "commander"
import {
  type AgentLimits,
  agentLimitsOf,
  type ComputeFlags,
  computeOf,
} from "../../installation/compute-choice.ts"
import { portOf } from "../../installation/port.ts"
import { publicUrlOf } from "../../installation/public-url.ts"
import { dataDir } from "../../lib/data-folder.ts"
import { exit, Stop } from "../../lib/exit.ts"
import type { AgentOptions } from "../../main/agent.ts"
import type { ServeOptions } from "../../main/serve.ts"
import type { DemoOptions } from "../../tools/demo/demo.ts"
import { addChartCommands } from "./chart-commands.ts"
import {
  kubeconfigHelp,
  namespaceHelp,
  registryHelp,
  withComputeOptions,
  withGatewayOptions,
} from "./compute-options.ts"
import { addRouterCommand } from "./router-command.ts"

type ServeFlags = Omit<ServeOptions, "port" | "compute" | keyof AgentLimits | "falseAlarms"> &
  ComputeFlags & { readonly port: string; readonly falseAlarms?: string }
type AgentFlags = ComputeFlags & Partial<Omit<AgentOptions, "compute" | keyof AgentLimits>>
type JoinFlags = ComputeFlags & {
  readonly to: string
  readonly address: string
  readonly token?: string
  readonly inCluster?: string
  readonly dir: string
}

/** Commands that start a component on this machine. Modules are loaded on demand, for a fast start. */
export function addServerCommands(program: Command): void {
  program
    .command("demo")
    .description("Promote a good release and roll back a bad one on this machine, with real traffic")
    .option(
      "--bad <kind>",
      "the fault to inject: errors, slow, crash, leak, wrong, button (a dead Buy button), form (one that stops saving), drift or blind (no metrics)",
    )
    .option("--yes", "do not prompt")
    .option("--json", "print the result as JSON")
    .option("--keep", "keep running afterwards, so that you can explore")
    .option("--port <port>", "the port of the dashboard", "7300")
    .option("--router <name>", "embedded or haproxy", "embedded")
    .option(
      "--compute <kind>",
      "process, docker (in a temporary Podman) or kubernetes (in your cluster)",
      "process",
    )
    .option("--registry <repository>", registryHelp)
    .option("--registry-login <file>", "a file with user:password, readable only by its owner")
    .option("--kubeconfig <file>", kubeconfigHelp)
    .option("--namespace <name>", namespaceHelp)
    .option("--strategy <name>", "immutable, or canary with `ramp: adaptive` in production", "immutable")
    .action(async (options: DemoOptions) => {
      const { demo } = await import("../../tools/demo/demo.ts")
      await demo(options)
    })
  withGatewayOptions(withComputeOptions(program.command("serve")))
    .description("Run the control plane: API, dashboard and rollout engine")
    .option("--dir <folder>", "the data folder", dataDir())
    .option("--host <address>", "where the API and dashboard listen", "127.0.0.1")
    .option("--port <port>", "where the API and dashboard listen", "7300")
    .option(
      "--public-url <address>",
      "the dashboard's URL for links in notifications, such as https://immunity.example.com",
    )
    .option(
      "--db <address>",
      "postgres://…, shared by several control planes; IMMUNITY_DB keeps it out of `ps`",
    )
    .option(
      "--agent-dir <folder>",
      "the folder of the agent and router that control planes on one machine share",
    )
    .option("--token-file <file>", "a file with the API token that several control planes share")
    .option(
      "--agents <address>",
      "the listen address for other servers to join, such as 10.0.0.1:7400 (default: disabled)",
    )
    .option("--agents-url <address>", "the URL at which servers reach --agents through a load balancer")
    .option(
      "--share-settings",
      "share users, tokens, webhooks, keys and servers with other control planes in --db",
    )
    .option(
      "--secrets-key-file <file>",
      "a file with the encryption key for secrets that several control planes share",
    )
    .option("--false-alarms <count>", "the budget of false alarms per 30 days, across all applications (5)")
    .option("--no-supervise", "do not start the agent, because systemd or another supervisor does")
    .action(async (options: ServeFlags) => {
      const { serve } = await import("../../main/serve.ts")
      const db = options.db ?? process.env.IMMUNITY_DB
      const compute = computeOf(options)
      const limits = agentLimitsOf(options)
      const falseAlarms = falseAlarmsOf(options.falseAlarms)
      const publicUrl = options.publicUrl === undefined ? undefined : publicUrlOf(options.publicUrl)
      const agentsUrl =
        options.agentsUrl === undefined ? undefined : publicUrlOf(options.agentsUrl, "--agents-url")
      const own = {
        db,
        agentsUrl,
        port: portOf(options.port),
        publicUrl,
        compute,
        ...limits,
        falseAlarms,
      }
      const served = await serve({ ...options, ...own })
      process.stdout.write(`immunity serves ${served.url}   data in ${options.dir}\n`)
      const stop = () => {
        void served.stop().then(() => process.exit(0))
      }
      process.once("SIGTERM", stop)
      process.once("SIGINT", stop)
    })
  const agent = withGatewayOptions(withComputeOptions(program.command("agent")))
    .description("Run the agent of a server, which runs instances, builds and tests")
    .option("--dir <folder>", "the data folder")
    .option("--router-dir <folder>", "the router's data folder; omit it on a server that has joined")
    .option("--server <name>", "the server's name, unless it joined under another", "local")
    .option("--no-supervise", "do not start the router, because systemd or another supervisor does")
    .action(async (options: AgentFlags) => {
      const { startAgent } = await import("../../main/agent.ts")
      const compute = computeOf(options)
      await startAgent({
        ...options,
        compute,
        ...agentLimitsOf(options),
        dir: needed(options.dir, "--dir <folder>"),
      })
    })
  agent
    .command("stop")
    .description("Stop this machine's agent, its router and every instance, after serve has stopped")
    .option("--dir <folder>", "the data folder of serve", dataDir())
    .option("--yes", "do not ask for confirmation")
    .action(async (options: { dir: string; yes?: boolean }) => {
      const { stopAgent } = await import("./stop-agent.ts")
      await stopAgent(options)
    })
  withComputeOptions(agent.command("join"))
    .description("Join a control plane as one of its servers, and run the agent")
    .requiredOption("--to <address>", "the control plane's URL, as printed by `servers invite`")
    .requiredOption("--address <address>", "the address of this machine's agent, such as 10.0.0.11:7301")
    .option("--token <token>", "the one-time token; IMMUNITY_JOIN_TOKEN keeps it out of `ps`")
    .requiredOption("--dir <folder>", "the data folder")
    .action(async (options: JoinFlags) => {
      const { joinAndStart } = await import("../../main/agent.ts")
      const token = needed(options.token ?? process.env.IMMUNITY_JOIN_TOKEN, "--token <token>")
      await joinAndStart({
        ...options,
        token,
        compute: computeOf(options),
        ...agentLimitsOf(options),
      })
    })
  addRouterCommand(program)
  addChartCommands(program)
}

function needed(value: string | undefined, option: string): string {
  if (value === undefined) throw new Stop(exit.usage, `${option} is required`)
  return value
}

function falseAlarmsOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const count = Number(text)
  if (text.trim() === "" || !Number.isFinite(count) || count <= 0)
    throw new Stop(exit.usage, `--false-alarms must be a number above 0, such as 5 or 0.5, not "${text}"`)
  return count
}
