import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { references } from "../../scripts/references.ts"

it("the tables and figures of the manual are those of the code; `node scripts/references.ts` writes them", async () => {
  for (const [page, text] of await references()) expect(readFileSync(page, "utf8"), page).toBe(text)
})
