import type { Command } from "commander"
import type { Where } from "../../installation/backup.ts"
import type { DoctorOptions } from "../../tools/doctor/doctor.ts"
import { onDataFolder } from "./command-options.ts"
import { withComputeOptions, withGatewayOptions } from "./compute-options.ts"

/** Commands on the store itself; read-only ones work while a server runs. Modules are loaded on demand. */
export function addStoreCommands(program: Command): void {
  const on = (name: string, description: string): Command =>
    onDataFolder(program, name, description).option(
      "--db <address>",
      "the PostgreSQL URL, if one is used (or set IMMUNITY_DB)",
    )
  on("backup <file>", "Back up the store to a file; safe while the server is running").action(
    async (file: string, where: Where) => (await import("../../installation/backup.ts")).backup(file, where),
  )
  on("restore <file>", "Restore a backup into an empty store, atomically").action(
    async (file: string, where: Where) => (await import("../../installation/backup.ts")).restore(file, where),
  )
  const doctor = on("doctor", "Check this server, and its access to AWS or Kubernetes; changes nothing")
    .option("--server <url>", "the control plane's URL")
    .option("--json", "the findings as JSON")
    .option("--file <file>", "the immunity.yaml to check against AWS or Kubernetes (default: this folder's)")
  withGatewayOptions(withComputeOptions(doctor)).action(async (options: DoctorOptions) =>
    (await import("../../tools/doctor/doctor.ts")).doctor(options),
  )
}
