import { execFileSync } from "node:child_process"
import { symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { projectIn } from "./project.ts"

it("follows a link only to a file that git would commit", () => {
  const cwd = testFolder()
  execFileSync("git", ["init", "--quiet"], { cwd })
  for (const [name, text] of Object.entries({ ".gitignore": "private", private: "A=1", public: "A=2" })) {
    writeFileSync(join(cwd, name), text)
    symlinkSync(name, join(cwd, `${name}.env`))
  }
  expect(["private.env", "public.env"].map(projectIn(cwd).read)).toEqual([undefined, "A=2"])
})
