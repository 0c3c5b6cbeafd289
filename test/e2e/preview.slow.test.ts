import { expect, it } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { git } from "../support/cluster.ts"
import { clusterForTests, commandLineOf, smallPapi } from "../support/for-tests.ts"

const papi = await clusterForTests(1, ([production]) =>
  smallPapi(`regions:
  - { name: production, listen: ${production}, bake: 0s }
previews: { for: 8h, most: 1, password: PREVIEW_PASSWORD }
`),
)
const immunity = commandLineOf(papi)

it(
  "a branch preview runs with its application's configuration until it expires",
  async () => {
    papi.serve()
    papi.commit("first version", "none")
    await papi.add()
    await papi.until(
      "a release",
      async () => ((await papi.app()).regions[0]?.serving ? true : undefined),
      slowMinute,
    )
    git(papi.repository, "checkout", "--quiet", "-b", "feature/Checkout")
    papi.commit("a new checkout", "none")
    git(papi.repository, "checkout", "--quiet", "main")

    const preview = (...args: readonly string[]) => immunity("preview", "papi", ...args)
    expect((await preview("no-such-branch")).stderr).toContain("cannot preview no-such-branch")
    expect((await preview("feature/Checkout")).stderr).toContain("--secret PREVIEW_PASSWORD")
    const changes = [{ key: "PREVIEW_PASSWORD", value: "sesame", secret: true }]
    await papi.call("POST", "/v1/apps/papi/configuration", { changes, reason: "protect previews" })
    const shown = await preview("feature/Checkout")
    expect(shown.stderr).toBe("")
    const [, address = ""] = /^papi-feature-checkout serves .* UTC\n(http:\S+)\n$/.exec(shown.stdout) ?? []
    expect((await fetch(`${address}/healthz`)).status).toBe(401)
    const headers = { authorization: `Basic ${btoa(":sesame")}` }
    expect((await fetch(`${address}/healthz`, { headers })).status).toBe(200)
    const routing = JSON.stringify(await papi.call("GET", "/v1/apps/papi-feature-checkout/routes"))
    expect([routing.includes('"hasPassword":true'), routing.includes("passwordHash")]).toEqual([true, false])
    const page = await fetch(`${papi.url}/a/papi-feature-checkout`).then((response) => response.text())
    expect(page).toMatch(/A preview of the branch feature\/Checkout of <a href="\/a\/papi">/)
    const { word } = await papi.call<{ readonly word: string }>("GET", "/v1/apps/papi-feature-checkout")
    expect(word).toBe("Healthy")
    expect((await preview("main")).stderr).toContain("the limit (`previews.most` in immunity.yaml)")

    const opens = async (password: string) =>
      (await fetch(`${address}/healthz`, { headers: { authorization: `Basic ${btoa(`:${password}`)}` } })).ok
    const refuses = (password: string) =>
      papi.until(`the end of ${password}`, async () => !(await opens(password)) || undefined, slowMinute)
    const change = (value: object) =>
      papi.call("POST", "/v1/apps/papi/configuration", {
        changes: [{ key: "PREVIEW_PASSWORD", ...value }],
        reason: "it has leaked",
      })
    await change({ value: "rotated", secret: true })
    await refuses("sesame")
    expect(await opens("rotated")).toBe(true)
    await change({})
    await refuses("rotated")
    expect((await immunity("status", "papi-feature-checkout")).stdout).toContain(
      "config set papi --secret PREVIEW_PASSWORD",
    )

    expect(await preview("feature/Checkout", "--for", "0m")).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("is being removed"),
    })
    const status = async () => (await fetch(`${papi.url}/v1/apps/papi-feature-checkout`)).status
    await papi.until("the end of the preview", async () => (await status()) === 410 || undefined, slowMinute)
    await expect(fetch(address)).rejects.toThrow("fetch failed")
    expect((await papi.app()).regions[0]?.ready).toBe(1)
  },
  4 * slowMinute,
)
