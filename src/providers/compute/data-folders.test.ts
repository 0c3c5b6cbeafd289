import { mkdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { describe, expect, it } from "vitest"
import { FolderSurvey } from "../../lib/folder-survey.ts"
import { testFolder } from "../../testing/folders.ts"
import { DataFolders } from "./data-folders.ts"

function write(path: string, text = "x"): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

function server() {
  const root = testFolder()
  /** Prepares an instance of a release with these files, and returns its folder. */
  const start = async (folders: string[], files: string[] = [], storedAs = {}) => {
    const into = testFolder()
    for (const file of files) write(join(into, file), "shipped")
    await new DataFolders(root).prepare("shop", "production", folders, into, false, new Set(), storedAs)
    return into
  }
  const filled = () => new FolderSurvey(root).folders().flatMap(({ name, hasData }) => (hasData ? name : []))
  return { start, filled }
}

describe("a data folder", () => {
  it.for([0, 50, 99])("has data if only subfolder %i of a hundred has a file", async (index) => {
    const { start, filled } = server()
    const instance = await start(["uploads"])
    for (let at = 0; at < 100; at++) write(join(instance, `uploads/a/${at}/.gitkeep`), "")
    write(join(instance, `uploads/a/${index}/photo.jpg`), "uploaded")
    expect(filled()).toEqual(["uploads"])
  })

  it("has no data while it has only subfolders, placeholders and the files that its release has shipped", async () => {
    const { start, filled } = server()
    const instance = await start(["empty", "seeded"], ["empty/.gitkeep", "seeded/a/logo.png"])
    mkdirSync(join(instance, "empty/cache"))
    expect(filled()).toEqual([])
  })

  it("has data once a file is added, also an old one, or a shipped file has changed", async () => {
    const { start, filled } = server()
    const instance = await start(["added", "changed", "copied"], ["changed/shop.db", "copied/logo.png"])
    write(join(instance, "added/a/b/order"))
    utimesSync(join(instance, "changed/shop.db"), new Date(), new Date(Date.now() + 1_000))
    write(join(instance, "copied/photo.png"))
    utimesSync(join(instance, "copied/photo.png"), 1, 1)
    expect(filled()).toEqual(["added", "changed", "copied"])
  })

  it("that was moved into a new one is shared with the previous release, at its path", async () => {
    const { start, filled } = server()
    const previous = await start(["var/lib/db"])
    write(join(previous, "var/lib/db/first"), "1")
    const storedAs = { "var/lib/db": "var/lib/db" }
    await start(["var", "var/lib/db"], ["var/lib/db/.gitkeep"], storedAs)
    const next = await start(["var/lib/db", "var"], [], storedAs)
    write(join(next, "var/lib/db/second"), "2")
    const read = (...path: string[]) => readFileSync(join(...path), "utf8")
    expect([read(next, "var/lib/db/first"), read(previous, "var/lib/db/second")]).toEqual(["1", "2"])
    expect(filled()).toContain("var__lib__db")
  })

  it("is not linked through a link that the application has made", async () => {
    const { start } = server()
    symlinkSync(testFolder(), join(await start(["var"]), "var/lib"))
    await expect(start(["var", "var/lib/db"], [], { "var/lib/db": "old" })).rejects.toThrow(/ENOTDIR|ELOOP/)
  })
})
