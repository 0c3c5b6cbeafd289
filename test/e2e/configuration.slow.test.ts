import { readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { beforeAll, describe, expect, it, vi } from "vitest"
import type { ConfigurationView } from "../../src/api/contract/configuration.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, smallPapi } from "../support/for-tests.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 5 * slowMinute })

const pipeline = ([sandbox, production]: readonly number[]) =>
  smallPapi(`regions:
  - { name: sandbox, listen: ${sandbox} }
  - { name: production, listen: ${production}, compare: none, bake: 0s }
`)

/** A program that reads its configuration at the start and returns it. */
const server = `
import { createServer } from "node:http"
const { IMMUNITY_CONFIGURATION_URL: url, IMMUNITY_CONFIGURATION_TOKEN: token, PORT } = process.env
const headers = { authorization: "Bearer " + token }
const found = url ? await (await fetch(url, { headers })).json() : { values: {} }
if (found.values.CRASH) throw new Error("cannot sign in with " + found.values.PASSWORD)
createServer((_, response) => response.end(JSON.stringify(found))).listen(PORT, "127.0.0.1")
`

const secret = "correct horse battery staple"

const cluster = await clusterForTests(2, pipeline)

describe("the configuration of an application", () => {
  const config = (args: readonly string[], input = "") =>
    immunity(
      ["config", ...args],
      { IMMUNITY_SERVER: cluster.url, IMMUNITY_DIR: join(cluster.dir, "server"), IMMUNITY_ACTOR: "Mira" },
      input,
    )
  const served = async (region: number) =>
    (await (await fetch(`http://127.0.0.1:${cluster.ports[region]}/`)).json()) as {
      version?: number
      values: Readonly<Record<string, string>>
    }
  const serves = (region: number, version: number | undefined) =>
    cluster.until(
      `version ${version}`,
      async () => {
        const now = await served(region)
        return now.version === version ? now : undefined
      },
      2 * slowMinute,
    )

  beforeAll(async () => {
    cluster.serve()
    cluster.commit("first version", "none", { "server.js": server })
    await cluster.until(
      "the server",
      () => cluster.call("POST", "/v1/apps", { app: "papi", url: cluster.repository }),
      slowMinute,
    )
    await serves(2, undefined)
  }, 4 * slowMinute)

  it("is promoted through the regions on new instances, with each region's values", async () => {
    const set = ["set", "papi", "GREETING=hello", "--reason", "a friendlier tone", "--yes"]
    expect((await config(set)).code).toBe(0)
    await serves(1, 1)
    await serves(2, 1)
    const own = ["set", "papi", "GREETING=hi", "--region", "production", "--secret", "PASSWORD"]
    expect((await config([...own, "--reason", "a person there", "--yes"], secret)).code).toBe(0)
    expect((await serves(2, 2)).values).toEqual({ GREETING: "hi", PASSWORD: secret })
    expect((await served(1)).values).toEqual({ GREETING: "hello" })
  })

  it("never shows a secret again, and stores it sealed", async () => {
    const { stdout } = await config(["show", "papi"])
    expect(stdout).toContain("PASSWORD (production)  secret")
    const view = await cluster.call<ConfigurationView>("GET", "/v1/apps/papi/configuration")
    expect(view.regions).toEqual([
      { region: "sandbox", version: 2 },
      { region: "production", version: 2 },
    ])
    const timeline = JSON.stringify(await cluster.timeline())
    expect(timeline).toContain("secret PASSWORD set in production")
    const pages = await (await fetch(`${cluster.url}/a/papi/timeline`)).text()
    for (const text of [stdout, JSON.stringify(view), timeline, pages]) expect(text).not.toContain(secret)
    const withIt = filesWith(join(cluster.dir, "server"), secret)
    expect(withIt.map((file) => file.slice(cluster.dir.length))).toEqual([
      "/server/agent/configurations.json",
    ])
  })

  it("is rejected with an explanation if it is invalid", async () => {
    const typed = await config(["set", "papi", "--secret", "PASSWORD=oops", "--reason", "x", "--yes"])
    expect([typed.code, typed.stderr]).toEqual([2, expect.stringContaining("--secret PASSWORD < file")])
    const mars = await config(["set", "papi", "A=1", "--region", "mars", "--reason", "x", "--yes"])
    expect(mars.stderr).toContain("papi has no region mars; it has sandbox, production")
    const same = await config(["set", "papi", "GREETING=hello", "--reason", "x", "--yes"])
    expect(same.stderr).toContain("nothing changes")
  })

  it.each(["я", "😀"])(
    "accepts 20,000 characters such as %s, and names that limit above it",
    async (character) => {
      const file = (count: number) =>
        `SECRET="${character.repeat(count)}"\nPLAIN=${character.repeat(count)}\n`
      const args = [
        "import",
        "papi",
        "-",
        "--plain",
        "PLAIN",
        "--region",
        "sandbox",
        "--reason",
        "x",
        "--yes",
      ]
      expect((await config(args, file(20_001))).stderr).toContain(
        "SECRET has 20001 characters; shorten it to at most 20000",
      )
      expect(await config(args, file(20_000))).toMatchObject({ code: 0 })
      await cluster.until(
        "the value",
        async () => (await served(1)).values.SECRET === character.repeat(20_000) || undefined,
        slowMinute,
      )
    },
  )

  it("keeps a secret in a crash message out of the journal and the logs", async () => {
    await config(["set", "papi", "CRASH=1", "--region", "production", "--reason", "x", "--yes"])
    await cluster.until(
      "the failure",
      async () => (await cluster.timeline()).find(({ type }) => type === "quarantined"),
      slowMinute,
    )
    expect(JSON.stringify(await cluster.timeline())).toContain("cannot sign in with ***")
    const server = join(cluster.dir, "server")
    const copies = filesWith(server, secret).filter((file) => !file.startsWith(join(server, "agent")))
    expect(copies).toEqual([])
  })
})

/** The files that contain a text; an environment or an argument would be in instance.json. */
function filesWith(folder: string, text: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    try {
      if (entry.isDirectory()) return filesWith(path, text)
      return entry.isFile() && statSync(path).size < 50e6 && readFileSync(path).includes(text) ? [path] : []
    } catch (error) {
      // The running server renames its temporary files, and removes the folders of instances.
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return []
      throw error
    }
  })
}
