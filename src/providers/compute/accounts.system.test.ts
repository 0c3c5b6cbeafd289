import { execSync, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { become, freeAccountId, isolationIn } from "./accounts.ts"

const { hasAccounts } = isolationIn("/tmp")

it.skipIf(!hasAccounts)(
  "assigns a user ID that no process uses, including other agents' instances",
  async () => {
    const [mine, theirs] = [freeAccountId(new Set()), freeAccountId(new Set())]
    const [file = "", ...args] = become({ uid: theirs, gid: theirs })
    const other = spawn(file, [...args, "sleep", "60"], { stdio: "ignore" })
    try {
      await expect.poll(() => given(freeAccountId), { timeout: 30_000 }).not.toContain(theirs)
      expect(given(freeAccountId)).toContain(mine)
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

/** All free users, in the order in which they are given. */
const given = (free: (taken: ReadonlySet<number>) => number): readonly number[] =>
  Array.from({ length: 500 }, () => free(new Set()))
