import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it, vi } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { LocalHeads } from "./local-heads.ts"

// The read must win against its timeout on any machine.
vi.mock("node:timers/promises", () => ({ setTimeout: () => new Promise(() => undefined) }))

it.each([".git", "."])("starts git only if the branch in %s has changed or has no file", async (gitDir) => {
  const source = { url: testFolder(), branch: "main" }
  const ref = join(source.url, gitDir, "refs/heads/main")
  const heads = new LocalHeads()
  mkdirSync(dirname(ref), { recursive: true })
  writeFileSync(ref, "a1\n")
  await heads.head(source, async () => "a1")
  expect(await heads.head(source, () => Promise.reject(new Error("git was started")))).toBe("a1")
  writeFileSync(ref, "b2\n")
  expect(await heads.head(source, async () => "b2")).toBe("b2")
  rmSync(ref)
  expect(await heads.head(source, async () => "c3")).toBe("c3")
})
