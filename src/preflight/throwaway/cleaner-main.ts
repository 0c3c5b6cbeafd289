// Removes a throwaway folder when its input ends, and at once those whose own cleaner was killed.

import { once } from "node:events"
import { lstatSync, readdirSync, rename } from "node:fs"
import { connect, createServer } from "node:net"
import { dirname, join } from "node:path"
import { folderPrefix } from "./folder.ts"
import { removeThrowawayFolder } from "./removal.ts"

const [dir = ""] = process.argv.slice(2)
/** It accepts connections for as long as its cleaner lives. */
const socket = "cleaner"

const isAbandoned = (folder: string): Promise<boolean> =>
  new Promise((resolve) => {
    const client = connect(join(folder, socket), () => client.end(() => resolve(false)))
    client.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "ECONNREFUSED"))
  })

async function removeAbandoned(): Promise<void> {
  for (const name of readdirSync(dirname(dir)).filter((one) => one.startsWith(folderPrefix))) {
    const folder = join(dirname(dir), name)
    const found = lstatSync(folder, { throwIfNoEntry: false })
    const isOwn = found?.isDirectory() && found.uid === process.getuid?.()
    if (isOwn && folder !== dir && (await isAbandoned(folder))) await removeThrowawayFolder(folder)
  }
}

// A new socket refuses connections until it listens, and another cleaner would then take this folder for abandoned.
const unannounced = join(dir, `${socket}.new`)
createServer((client) => client.on("error", () => undefined).end())
  .on("error", () => undefined)
  .listen(unannounced, () => rename(unannounced, join(dir, socket), () => undefined))
await Promise.allSettled([removeAbandoned(), once(process.stdin.resume(), "end")])
await removeThrowawayFolder(dir)
process.exit()
