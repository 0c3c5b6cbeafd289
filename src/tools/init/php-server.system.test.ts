import { execSync, spawn, spawnSync } from "node:child_process"
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { get } from "../../preflight/throwaway/runner/get.ts"
import { testFolder } from "../../testing/folders.ts"
import { freePorts } from "../demo/free-ports.ts"
import { guessFor } from "./detect.ts"
import { projectIn } from "./project.ts"
import { buildText } from "./shell-text.ts"

it.skipIf(spawnSync("php", ["-v"]).status !== 0)(
  "serves no dotfile and runs no uploaded script with PHP's server",
  async () => {
    const cwd = testFolder()
    symlinkSync(testFolder(), join(cwd, "photos"))
    const served = ["index.php", "admin/index.php", "photos/a.txt", "storage/a.txt", ".well-known/a.txt"]
    const hidden = [
      ".env",
      "a/.git/config",
      "immunity.yaml",
      "shop.sqlite-wal",
      "storage/a.php",
      "photos/a.PHP",
      "photos/b/index.php",
    ]
    for (const file of [...served, ...hidden]) {
      mkdirSync(dirname(join(cwd, file)), { recursive: true })
      writeFileSync(join(cwd, file), file)
    }
    const plan = guessFor(projectIn(cwd))
    execSync(buildText({ afterBuild: plan?.afterBuild }), { cwd })
    const [port] = await freePorts(1)
    const server = spawn("sh", ["-c", `exec ${plan?.start}`], {
      cwd,
      env: { PATH: process.env.PATH, PORT: `${port}` },
      stdio: "ignore",
    })
    onTestFinished(() => void server.kill())
    const load = (path: string) => get(`127.0.0.1:${port}`, `/${path}`)
    await expect.poll(() => load("products/17")).toMatchObject({ body: "index.php" })

    expect((await load("users/ada.lovelace")).body).toBe("index.php")
    for (const file of served) expect((await load(file)).body).toBe(file)
    for (const path of [...hidden, "%2eenv", "storage//a.php/more", "storage/a.ph%70", "photos/b/"])
      expect((await load(path)).status, path).toBe(404)
  },
)
