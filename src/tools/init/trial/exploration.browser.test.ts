import { readFileSync, rmSync } from "node:fs"
import { join, resolve } from "node:path"
import { describe, expect, it } from "vitest"
import { parse } from "yaml"
import { openTerminal } from "../../../../test/support/terminal.ts"
import { findBrowser } from "../../../browser/find-browser.ts"
import { canIsolate, init, server } from "./trial.fixture.ts"

const manifest = { name: "notes", scripts: { start: "node server.mjs" } }
const notes = `if (!process.env.SESSION_SECRET) throw new Error("SESSION_SECRET is not set")
${readFileSync("test/support/notes-app.js", "utf8").replace(/process\.env\.(VARIANT|BEACON)/g, "undefined")}`

/** It has a sign-in that accepts nobody, and no sign-up. */
const closedShop = {
  "package.json": { scripts: { start: "node server.js" } },
  "server.js": `require("node:http").createServer((request, response) => {
  response.setHeader("content-type", "text/html").end(\`<!doctype html><title>Shop</title><h1>Sign in</h1>
    <form method="post" action="/login"><label>Email <input type="email" name="email"></label>
    <label>Password <input type="password" name="password"></label><button>Sign in</button></form>\`)
}).listen(process.env.PORT, "127.0.0.1")`,
}

describe.skipIf(!canIsolate || "problem" in findBrowser())("init", () => {
  it("enables exploration with stand-ins for the secrets, once the browser has signed in", async () => {
    const { file, stdout } = await init({ "package.json": manifest, "server.mjs": notes }, { explores: true })
    expect(file.explore).toEqual({ env: { SESSION_SECRET: "0123456789abcdef".repeat(4) } })
    expect(stdout).toMatch(/In a short trial, it signed in, opened \d+ pages and submitted \d+ forms/)
  })

  it("says that the browser could not sign in, instead of promising an exploration", async () => {
    const { stdout } = await init(closedShop, { explores: true })
    expect(stdout).toMatch(/The browser could not sign in.* set explore\.account/)
    expect(stdout).not.toContain("A browser will explore")
    expect(stdout).toContain("Rollback: a bad release would be rolled back automatically.")
  })

  it("asks for an account in a terminal, and writes it to the file", async () => {
    const { folder } = await init(closedShop, { args: ["--no-trial"] })
    rmSync(join(folder, "immunity.yaml"))
    const env = { ...process.env, DOCKER_HOST: "unix:///missing", IMMUNITY_DIR: join(folder, "none") }
    using terminal = openTerminal(["script", "-qc", `cd ${folder}; exec sh`, "/dev/null"], env)
    const shown = await terminal.type(`${resolve("bin/immunity")} init --copies 2`, [
      ["Its password", "only: for exploring\r"],
      ["Its user name", "ana@example.com\r"],
      ["The command that creates it", "node seed.js\r"],
    ])
    expect(shown).toContain("That account was not tried here")
    expect(parse(readFileSync(join(folder, "immunity.yaml"), "utf8")).explore).toEqual({
      seed: "node seed.js",
      account: { username: "ana@example.com", password: "only: for exploring" },
    })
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
