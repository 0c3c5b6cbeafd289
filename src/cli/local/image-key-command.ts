import type { Command } from "commander"
import { group } from "../groups.ts"
import { onDataFolder } from "./command-options.ts"

/** Works on the data folder, also while a server runs. */
export function addImageKeyCommand(program: Command): void {
  onDataFolder(
    group(program, "app"),
    "image-key <app>",
    "Print the secret for a registry's webhook, which reports new images",
  ).action(async (app: string, { dir }: { dir: string }) => {
    const { imageKey } = await import("../../api/access.ts")
    const { foldersIn, tokenIn } = await import("../../installation/folders.ts")
    const { identifyApp } = await import("../../installation/app-names.ts")
    process.stdout.write(`${imageKey(tokenIn(foldersIn(dir)), identifyApp(dir, app))}\n`)
  })
}
