import type { Command } from "commander"
import { dataDir } from "../../lib/data-folder.ts"

/** A command that uses the data folder, and so works only on the server. */
export const onDataFolder = (parent: Command, usage: string, description: string): Command =>
  parent
    .command(usage)
    .description(description)
    .option("--dir <folder>", "the data folder of the server", dataDir())

export const onStore = (parent: Command, usage: string, description: string): Command =>
  onDataFolder(parent, usage, description).option(
    "--db <address>",
    "the PostgreSQL URL, if one is used (or set IMMUNITY_DB)",
  )

/** For an option that may be given several times. */
export const gather = (one: string, before: readonly string[] = []): readonly string[] => [...before, one]

export const inClusterHelp = "run as a pod of the Helm chart, with the certificates in this folder"
