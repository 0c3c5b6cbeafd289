import { execFileSync } from "node:child_process"
import { mkdirSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeEach, describe, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { DataFolders } from "./data-folders.ts"

describe.runIf(process.getuid?.() === 0)("a server that changes how it runs instances", () => {
  let dir: string
  let folders: DataFolders
  let copies = 0

  beforeEach(() => {
    dir = testFolder()
    folders = new DataFolders(join(dir, "data"))
  })

  const forProcesses = () => {
    const copy = join(dir, `copy-${copies++}`)
    mkdirSync(copy)
    return folders.prepare("papi", "prod", ["data"], copy, true)
  }
  const forContainers = () =>
    folders.open("papi", "prod", ["data"], {
      id: "one",
      workingFolder: "/app",
      copyOut: async (_, into) => {
        mkdirSync(into)
        writeFileSync(join(into, "notes.txt"), "")
      },
    })
  const follow = async (refused: Promise<unknown>) => {
    const message = await refused.then(String, (error: Error) => error.message)
    const [, command = "false"] = /, run: (.*)$/.exec(message) ?? []
    execFileSync("sh", ["-c", command])
  }
  const seen = (name: string) => {
    const { uid, gid, mode } = statSync(join(dir, "data/papi/prod", name))
    return [uid, gid, (mode & 0o7777).toString(8)]
  }

  it("reports the command that converts a data folder between containers and processes", async () => {
    expect((await forContainers()).mounts).toEqual([{ kept: "papi/prod/data", at: "/app/data" }])
    expect([seen("data"), seen("data/notes.txt")]).toEqual([
      [60_600, 60_600, "777"],
      [60_600, 60_600, "666"],
    ])
    await follow(forProcesses())
    const { owner: group } = await forProcesses()
    expect([seen("data"), seen("data/notes.txt")]).toEqual([
      [group, group, "2770"],
      [group, group, "660"],
    ])
    await follow(forContainers())
    await forContainers()
    expect(seen("data/notes.txt")).toEqual([60_600, group, "666"])
  })
})
