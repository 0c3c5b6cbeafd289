import { execSync, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { become, freeAccountId, isolationIn } from "./accounts.ts"
import { DataFolders } from "./data-folders.ts"

const { hasAccounts } = isolationIn("/tmp")

it.skipIf(!hasAccounts)(
  "assigns a user ID that no process uses, including other agents' instances",
  async () => {
    const home = testFolder()
    const theirs = freeAccountId(new Set(), home)
    const [file = "", ...args] = become({ uid: theirs, gid: theirs })
    const other = spawn(file, [...args, "sleep", "60"], { stdio: "ignore" })
    try {
      await expect.poll(() => isOffered(theirs, home), { timeout: 30_000 }).toBe(false)
    } finally {
      other.kill("SIGKILL")
      await once(other, "exit")
    }
  },
)

it.skipIf(!hasAccounts)(
  "warns that instances run as root below a closed folder, with a fix that works",
  () => {
    const folder = join(testFolder(), "Ana's data")
    mkdirSync(folder, { mode: 0o700 })
    const { warning = "" } = isolationIn(folder)
    expect(warning).toContain("Instances run as root")
    execSync(warning.split("`")[1] ?? "false")
    expect(isolationIn(folder)).toEqual({ hasAccounts: true })
  },
)

it.skipIf(!hasAccounts)("keeps a user ID from other agents before its instance has started", () => {
  const home = testFolder()
  const id = freeAccountId(new Set(), home)
  expect([isOffered(id, testFolder()), isOffered(id, home)]).toEqual([false, true])
})

it.skipIf(!hasAccounts)("gives the data folders of two agents different owners", async () => {
  const owner = async () =>
    (await new DataFolders(testFolder()).prepare("shop", "production", ["data"], testFolder(), true)).owner
  expect(await owner()).not.toBe(await owner())
})

function isOffered(id: number, home: string): boolean {
  const others = Array.from({ length: 1_000 }, (_, i) => id - 500 + i).filter((other) => other !== id)
  try {
    return freeAccountId(new Set(others), home) === id
  } catch {
    return false
  }
}
