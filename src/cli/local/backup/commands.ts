import type { Command } from "commander"
import type { Where } from "../../../installation/backup.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { onDataFolder, onStore } from "../command-options.ts"
import type { BackupOptions } from "./backups.ts"
import type { RecoverOptions } from "./recover.ts"

const withKey = ["--key <file>", "use this recovery key instead of the server's destination"] as const

/** With a file, `backup` and `restore` handle only the store. Modules are loaded on demand. */
export function addBackupCommands(program: Command): void {
  const backup = onStore(
    program,
    "backup [file]",
    "Back up the whole server with restic, or only its store to a file",
  )
    .hook("preSubcommand", (parent, command) => {
      for (const [name, value] of Object.entries(parent.opts())) command.setOptionValue(name, value)
    })
    .action(async (file: string | undefined, where: Where, command: Command) =>
      file === undefined
        ? command.help({ error: true })
        : (await import("../../../installation/backup.ts")).backup(file, where),
    )
  const on = (usage: string, description: string): Command => onDataFolder(backup, usage, description)
  onStore(backup, "set <destination>", "Send backups to /FOLDER, sftp:USER@HOST:PATH or s3:HOST/BUCKET")
    .option("--every <duration>", "the time between backups (at first: 24h)")
    .option("--keep <duration>", "the age at which backups are deleted (at first: 90d)")
    .option("--verify-every <duration>", "the time between test restores, or never (at first: 7d)")
    .option("--verify-scope <scope>", "data: test restores start no application (at first: application)")
    .option("--ssh-key <file>", "the private key for SFTP, without a passphrase")
    .action(async (destination: string, options: BackupOptions) =>
      (await import("./backups.ts")).setDestination(destination, options),
    )
  on("now", "Take a backup, and wait for it")
    .option("--verify", "then restore it as a test")
    .action(async (options: BackupOptions) => (await import("./backups.ts")).backUpNow(options))
  on("verify", "Restore the newest backup in isolation, and start its applications there").action(
    async (where: Where) => (await import("./backups.ts")).verifyNow(where),
  )
  on("list", "List the backups at the destination")
    .option(...withKey)
    .option("--json", "print JSON")
    .action(async (options: BackupOptions) => (await import("./backups.ts")).listBackups(options))
  on("key", "Print the recovery key").action(async (where: Where) =>
    (await import("./backups.ts")).printKey(where),
  )
  on("restic <arguments...>", "Run restic on the destination, such as to get one file")
    .option(...withKey)
    .action(async (args: readonly string[], options: BackupOptions) =>
      (await import("./backups.ts")).runRestic(args, options),
    )
  on("off", "Stop taking backups; the existing ones remain").action(async (where: Where) =>
    (await import("./backups.ts")).turnOff(where),
  )

  onStore(program, "restore [file]", "Restore an empty server with --key, or only its store from a file")
    .option("--key <file>", "the recovery key that immunity backup set printed")
    .option("--backup <name>", "one of immunity backup list (default: the newest)")
    .option("--engine <socket>", "the socket of Docker or Podman (default: the usual places)")
    .option("--partial", "restore the rest even if a part fails")
    .action(async (file: string | undefined, options: Where & Partial<RecoverOptions>) => {
      const { key, db, backup: name, engine, partial } = options
      if (file !== undefined && (key ?? name ?? engine ?? partial) === undefined)
        return (await import("../../../installation/backup.ts")).restore(file, options)
      if (key !== undefined && (file ?? db) === undefined) {
        const { recover, printNextStep } = await import("./recover.ts")
        return printNextStep(await recover({ ...options, key }), options.dir, options.engine)
      }
      throw new Stop(
        exit.usage,
        "use either immunity restore --key FILE for a whole server, or immunity restore FILE [--db URL] for a store",
      )
    })
}
