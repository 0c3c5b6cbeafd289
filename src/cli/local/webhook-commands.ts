import type { Command } from "commander"
import { onDataFolder } from "./command-options.ts"

/** Commands on the data folder, which also work while a server runs. Modules are loaded on demand. */
export function addWebhookCommands(program: Command): void {
  const webhook = program.command("webhook").description("Manage secret webhook URLs (run on the server)")
  const on = (name: string, description: string): Command => onDataFolder(webhook, name, description)
  on("set <name>", "Store a webhook URL from standard input").action(
    async (name: string, options: { dir: string }) =>
      (await import("../../installation/webhooks.ts")).setWebhook(name, options),
  )
  on("connect <app> <name>", "Receive signed push and pull request events from an application's Git host")
    .requiredOption(
      "--url <address>",
      "the URL at which the Git host reaches this server, such as https://immunity.example.com",
    )
    .action(async (app: string, name: string, options: { dir: string; url: string }) =>
      (await import("../../installation/git-hosts.ts")).connectGitHost(app, name, options),
    )
  on("list", "List webhook names without their URLs").action(async (options: { dir: string }) =>
    (await import("../../installation/webhooks.ts")).listWebhooks(options),
  )
  on("remove <name>", "Remove a webhook URL").action(async (name: string, options: { dir: string }) =>
    (await import("../../installation/webhooks.ts")).removeWebhook(name, options),
  )
  on("key <webhook>", "Print the signing key of a webhook, given its name or URL in immunity.yaml").action(
    async (to: string, options: { dir: string }) =>
      (await import("../../installation/webhooks.ts")).printWebhookKey(to, options),
  )
}
