import { execFileSync } from "node:child_process"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { gitSource } from "./git.ts"

it.skipIf(process.getuid?.() !== 0)("explains how to fix a folder with dubious ownership", async () => {
  const folder = testFolder()
  const url = join(folder, "papi")
  execFileSync("git", ["init", "--quiet", "--initial-branch=main", url])
  const author = ["-c", "user.name=Eva", "-c", "user.email=eva@example.com"]
  execFileSync("git", ["-C", url, ...author, "commit", "--quiet", "--allow-empty", "-m", "first"])
  execFileSync("chown", ["-R", "65534", url])
  const source = gitSource({ dir: join(folder, "mirrors") })
  await expect(source.head({ url, branch: "main" }, new AbortController().signal)).rejects.toThrow(
    /dubious ownership.* the folder's owner/,
  )
})
