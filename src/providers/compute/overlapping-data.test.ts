import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { DataFolders } from "./data-folders.ts"

const image = {
  id: "i",
  workingFolder: "/app",
  ordinary: { uid: 0, volumes: [] },
  copyOut: async () => undefined,
}
const withFile = { ...image, files: [{ at: "/app/db/s.db", to: "/kept/s.db", seed: async () => undefined }] }

type Entries = readonly [readonly string[], Parameters<DataFolders["open"]>[3]]

it.each<[string, Entries, string, Entries, string]>([
  ["a file to its folder", [[], withFile], "__app__db__s.db/s.db", [["db"], image], "db"],
  ["a folder to its file", [["db"], image], "db/s.db", [[], withFile], "__app__db__s.db"],
  ["a folder to its parent", [["up/a"], image], "up__a/photo", [["up"], image], "up"],
])(
  "refuses a change from %s until the operator has created the new folder",
  async (_, before, file, after, created) => {
    const root = testFolder()
    const [folders, home] = [new DataFolders(root), join(root, "shop/prod")]
    await folders.open("shop", "prod", ...before)
    writeFileSync(join(home, file), "orders")
    await expect(folders.open("shop", "prod", ...after)).rejects.toThrow("would no longer see the data")
    expect(existsSync(join(home, created))).toBe(false)
    mkdirSync(join(home, created))
    expect((await folders.open("shop", "prod", ...after)).mounts).toHaveLength(1)
  },
)

it("refuses it for processes too, but not for a folder without data", async () => {
  const root = testFolder()
  const folders = new DataFolders(root)
  const prepare = (folder: string) => folders.prepare("shop", "prod", [folder], testFolder(), false)
  await prepare("up/a")
  writeFileSync(join(root, "shop/prod/up__a/photo"), "cat")
  await expect(prepare("up")).rejects.toThrow("up__a")
  await prepare("empty/a")
  await prepare("empty")
})
