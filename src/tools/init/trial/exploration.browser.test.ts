import { readFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { findBrowser } from "../../../browser/find-browser.ts"
import { canIsolate, init, server } from "./trial.fixture.ts"

const manifest = { name: "notes", scripts: { start: "node server.mjs" } }
const notes = `if (!process.env.SESSION_SECRET) throw new Error("SESSION_SECRET is not set")
${readFileSync("test/support/notes-app.js", "utf8").replace(/process\.env\.(VARIANT|BEACON)/g, "undefined")}`

describe.skipIf(!canIsolate || "problem" in findBrowser())("init", () => {
  it("enables exploration with stand-ins for the secrets, once the browser has signed in", async () => {
    const { file, stdout } = await init({ "package.json": manifest, "server.mjs": notes }, { explores: true })
    expect(file.explore).toEqual({ env: { SESSION_SECRET: "0123456789abcdef".repeat(4) } })
    expect(stdout).toMatch(/In a short trial, it signed in, opened \d+ pages and submitted \d+ forms/)
  })

  it("leaves it off for a service without pages, and says why", async () => {
    const { file, stdout } = await init(
      {
        "package.json": { scripts: { start: "node server.js" } },
        "server.js": server(""),
      },
      { explores: true },
    )
    expect(file.explore).toBeUndefined()
    expect(stdout).toContain("Releases will not be explored in a browser, because the first page")
  })
})
