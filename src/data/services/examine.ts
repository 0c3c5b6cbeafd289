import { constants } from "node:fs"
import { readFile, rm } from "node:fs/promises"
import { join } from "node:path"
import { lockStorage, reportFile } from "../engines/shell.ts"
import { type Inventory, readInventory } from "../proof.ts"
import type { ClientScripts, Runtime } from "./runtime.ts"

/** What the application's login finds in a folder of storage whose server is not running. */
export async function examine(
  folder: string,
  runtime: Runtime,
  scripts: ClientScripts,
  signal: AbortSignal,
): Promise<Inventory> {
  const file = join(folder, "data", reportFile)
  await using _ = { [Symbol.asyncDispose]: () => rm(file, { force: true }) }
  // In a container, the script runs as another user than this process may be.
  const code = `${lockStorage}\n: >>${reportFile}; chmod 644 ${reportFile}\n${scripts.examine}\necho end >>${reportFile}`
  await runtime.runAlone(code, signal)
  return readInventory(
    await readFile(file, { encoding: "utf8", flag: constants.O_RDONLY | constants.O_NOFOLLOW }),
  )
}
