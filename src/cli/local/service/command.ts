import type { Command } from "commander"
import { hasTerminal } from "../../../lib/terminal.ts"
import { gather } from "../command-options.ts"
import { withLimitOptions } from "../compute-options.ts"
import type { InstallOptions } from "./service.ts"

/** `immunity service`: separate systemd units for the control plane, agent and router. */
export function addServiceCommand(program: Command): void {
  const service = program.command("service").description("Run this server under systemd")
  const install = service
    .command("install")
    .description("Install and start the systemd units; without options, also ask for what a server needs")
    .option("--user", "use user units instead of system units")
    .option("--dir <folder>", "the data folder (/var/lib/immunity, or the user's default)")
    .option("--port <port>", "the port of the API and dashboard (7300)")
    .option(
      "--dashboard-domain <name>",
      "serve the dashboard at this domain, with HTTPS and sign-in (none: stop that)",
    )
    .option("--public-url <address>", "the dashboard's URL for links in notifications")
    .option(
      "--listen <address>",
      "a region's listen address, kept open while the router restarts (repeatable)",
      gather,
    )
    .option("--agents <address>", "the listen address for other servers to join")
    .option("--compute <kind>", "process, docker or script (process)")
    .option("--engine <socket>", "the Docker or Podman socket")
    .option("--driver <file>", "the executable that runs instances, for --compute script")
    .option("--registry <repository>", "where images are pushed to and pulled from")
    .option("--registry-login <file>", "a file with user:password, readable only by its owner")
  withLimitOptions(install)
    .option("--print", "print the units and write nothing")
    .option("--yes", "ask nothing; for user units, allow namespaces if necessary")
    .action(async (options: InstallOptions) =>
      Object.keys(options).length === 0 && hasTerminal() && process.getuid?.() === 0
        ? (await import("./guided-install.ts")).installWithQuestions()
        : (await import("./service.ts")).installService(options),
    )
  service
    .command("allow-namespaces")
    .description("Let this user isolate trials and explorations where AppArmor restricts user namespaces")
    .option("--remove", "take the permission back")
    .option("--yes", "do not ask for confirmation")
    .action(async (options: { readonly remove?: boolean; readonly yes?: boolean }) => {
      const { allowNamespaces, disallowNamespaces } = await import("./apparmor.ts")
      if (!options.remove) await allowNamespaces(options)
      else if (!disallowNamespaces())
        process.stdout.write("This user has no such permission; nothing was changed.\n")
    })
  service
    .command("remove")
    .description("Stop all instances and remove the units, keeping the data")
    .option("--user", "use user units instead of system units")
    .option("--yes", "do not ask for confirmation")
    .action(async (options: { readonly user?: boolean; readonly yes?: boolean }) =>
      (await import("./service.ts")).removeService(options),
    )
}
