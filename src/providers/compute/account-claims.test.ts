import { rmdirSync } from "node:fs"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { claimAccount } from "./account-claims.ts"

it("reserves an ID for one folder until that is removed", () => {
  const [claims, mine, theirs] = [testFolder(), testFolder(), testFolder()]
  expect([mine, theirs, mine].map((folder) => claimAccount(1, folder, claims))).toEqual([true, false, true])
  rmdirSync(mine)
  expect(claimAccount(1, theirs, claims)).toBe(true)
})
