import { execFileSync } from "node:child_process"
import { expect, it } from "vitest"

type Tried = { readonly name: string; readonly at: string; readonly over?: string }

it("each input is accepted up to its limit and refused above it, with 400 MB of memory", () => {
  const args = ["--max-old-space-size=400", "test/limits/at-limits.ts"]
  const tried: readonly Tried[] = JSON.parse(
    execFileSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 }),
  )
  expect(tried.length).toBeGreaterThan(15)
  // A refusal names the limit or the right form, and thus the remedy.
  for (const { name, at, over } of tried)
    expect([name, at, over]).toEqual([
      name,
      "accepted",
      expect.stringMatching(/at most|more than|the limit is|exceeds|is not a name/),
    ])
})
