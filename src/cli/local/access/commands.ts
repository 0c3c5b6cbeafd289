import type { Command } from "commander"
import { durationOf, durationPattern } from "../../../api/contract/durations.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { gather, onDataFolder } from "../command-options.ts"
import type { AccessOptions, Where } from "./editing.ts"
import type { ProviderOptions } from "./users.ts"

type Options<More = object> = AccessOptions & More

/** Commands on the data folder, which also work while a server runs. Modules are loaded on demand. */
export function addAccessCommands(program: Command): void {
  const user = program.command("user").description("Manage users and roles (run on the server)")
  onDataFolder(user, "set <name>", "Add a user, or change their roles and email addresses")
    .option(
      "--role <role>",
      "look (read-only), release, approve or administer; each includes the previous ones",
    )
    .option("--app <name>", "limit the role to this application (repeatable)", gather)
    .option(
      "--email <address>",
      "an email address of the user, also matched against commit authors (repeatable)",
      gather,
    )
    .action(async (name: string, options: Options<{ readonly email?: readonly string[] }>) =>
      (await import("./users.ts")).setUser(name, options),
    )
  onDataFolder(
    user,
    "password <name>",
    "Set a password from standard input, or generate one in a terminal",
  ).action(async (name: string, options: Where) => (await import("./users.ts")).setPassword(name, options))
  onDataFolder(user, "list", "List users with their roles and email addresses").action(
    async (options: Where) => (await import("./users.ts")).listUsers(options),
  )
  onDataFolder(user, "remove <name>", "Remove a user and revoke their sessions and tokens").action(
    async (name: string, options: Where) => (await import("./users.ts")).removeUser(name, options),
  )
  onDataFolder(
    user,
    "reading <readers>",
    "Choose whether reading the dashboard and API requires signing in",
  ).action(async (readers: string, options: Where) =>
    (await import("./users.ts")).setReading(readers, options),
  )
  onDataFolder(
    user,
    "provider <issuer>",
    "Enable sign-in with OpenID Connect; reads the client secret from standard input",
  )
    .requiredOption(
      "--client-id <id>",
      "the client ID, registered with the redirect URL PUBLIC-URL/login/back",
    )
    .option("--client-auth <method>", "how the client secret is sent: post or basic", "post")
    .option("--tenant <id>", "for Entra ID: trust the sign-in names of this tenant's members")
    .option("--group <mapping>", "give a group a role: GROUP=ROLE or GROUP=ROLE:APP (repeatable)", gather)
    .option("--groups-claim <name>", "the claim that lists a user's groups", "groups")
    .option("--scope <name>", "an additional scope to request, such as groups (repeatable)", gather)
    .action(async (issuer: string, options: ProviderOptions) =>
      (await import("./users.ts")).setProvider(issuer, options),
    )
  const token = program.command("token").description("Manage API tokens (run on the server)")
  onDataFolder(token, "create <name>", "Create a token and print it once")
    .option("--role <role>", "look, release, approve or administer")
    .option("--app <name>", "limit the role to this application (repeatable)", gather)
    .option("--user <name>", "act as this user, with their permissions")
    .option("--for <duration>", "how long the token is valid", "90d")
    .action(async (name: string, options: Options<{ readonly user?: string; readonly for: string }>) =>
      (await import("./tokens.ts")).createToken(name, {
        ...options,
        until: Date.now() + lengthOf(options.for),
      }),
    )
  onDataFolder(token, "list", "List tokens with their roles and expiry dates").action(
    async (options: Where) => (await import("./tokens.ts")).listTokens(options),
  )
  onDataFolder(token, "remove <name>", "Revoke a token").action(async (name: string, options: Where) =>
    (await import("./tokens.ts")).removeToken(name, options),
  )
}

function lengthOf(text: string): number {
  if (new RegExp(durationPattern).test(text)) return durationOf(text)
  throw new Stop(exit.usage, `--for must be a duration such as 90d or 12h, not "${text}"`)
}
