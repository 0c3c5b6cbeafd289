import { execFileSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { createServer, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import Provider from "oidc-provider"
import type { Browser, Page } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { noBrowser, openBrowser } from "../support/browser.ts"
import { Cluster } from "../support/cluster.ts"
import { smallPapi } from "../support/for-tests.ts"
import { immunity as run } from "../support/run.ts"

vi.setConfig({ testTimeout: 5 * slowMinute })

if (noBrowser !== undefined) console.error(`SKIPPED: ${noBrowser}`)

const pipeline = ([production]: readonly number[]) =>
  smallPapi(`regions:
  - { name: production, listen: ${production}, gate: { notAuthor: true }, bake: 0s }
metrics: http
`)

/** A real provider whose users are called by their e-mail address. */
async function openProvider(back: string): Promise<{ readonly issuer: string; readonly server: Server }> {
  const server = createServer((request, response) => reply(request, response))
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const provider = new Provider(issuer, {
    clients: [{ client_id: "immunity", client_secret: "a secret of this test", redirect_uris: [back] }],
    claims: { openid: ["sub"], email: ["email", "email_verified"] },
    findAccount: (_context, id) => ({
      accountId: id,
      claims: () => ({ sub: id, email: id, email_verified: !id.startsWith("unconfirmed") }),
    }),
  })
  const reply = provider.callback()
  return { issuer, server }
}

describe.skipIf(noBrowser !== undefined)("users who sign in", () => {
  let cluster: Cluster
  let browser: Browser
  let provider: Awaited<ReturnType<typeof openProvider>>
  let password = ""

  const immunity = (args: readonly string[], input = ""): string =>
    execFileSync("bin/immunity", [...args, "--dir", `${cluster.dir}/server`], { input, encoding: "utf8" })

  beforeAll(async () => {
    cluster = await Cluster.open(1, pipeline)
    cluster.serve()
    await cluster.add()
    const added = immunity(["user", "set", "Ana", "--role", "approve", "--email", "ana@example.com"])
    password = /shown only now: (\S+)/.exec(added)?.[1] ?? ""
    immunity(["user", "set", "Mira Okafor", "--role", "approve", "--email", "mira@example.com"])
    provider = await openProvider(`${cluster.url}/login/back`)
    const client = ["user", "provider", provider.issuer, "--client-id", "immunity"]
    immunity(client, "a secret of this test")
    browser = await openBrowser()
  }, 3 * slowMinute)

  afterAll(async () => {
    await browser?.close()
    provider?.server.close()
    expect(await cluster?.close()).toEqual([])
  })

  async function withPassword(page: Page, name: string, given: string): Promise<void> {
    await page.goto(`${cluster.url}/login`)
    await page.getByLabel("Name").fill(name)
    await page.getByLabel("Password").fill(given)
    await page.getByRole("button", { name: "Sign in" }).first().click()
  }

  async function atProvider(page: Page, address: string): Promise<void> {
    await page.goto(`${cluster.url}/login`)
    await page.getByRole("link", { name: "Sign in at" }).click()
    await page.locator("input[name=login]").fill(address)
    await page.locator("input[name=password]").fill("anything")
    await page.locator("button[type=submit]").click()
    await page.locator("button[type=submit]").click()
  }

  async function approve(page: Page, rollout: number): Promise<string> {
    await page.goto(`${cluster.url}/a/papi/r/${rollout}`)
    await page.getByText("Approve", { exact: false }).first().click()
    const form = page.locator("form[action$='/do/approve']")
    expect(await form.locator("input[name=by]").count()).toBe(0)
    await form.locator("input[name=reason]").fill("looked at it")
    await form.locator("button").click()
    return page.locator("h1").first().innerText()
  }

  it("take a release through a gate: its author is refused, a colleague approves, the journal names both", async () => {
    cluster.commit("first", "none")
    const { number } = await cluster.until(
      "the gate",
      async () => (await cluster.app()).rollouts.find((rollout) => rollout.asks),
      slowMinute,
    )
    const ana = await (await browser.newContext()).newPage()
    await withPassword(ana, "Ana", "not her password")
    expect(await ana.getByRole("alert").innerText()).toContain("Incorrect username or password")
    await withPassword(ana, "Ana", password)
    expect(await ana.locator("header").innerText()).toContain("Ana")
    expect(await approve(ana, number)).toMatch(/wrote or configured this release, so you cannot approve it/)

    const mira = await (await browser.newContext()).newPage()
    await atProvider(mira, "mira@example.com")
    await mira.waitForURL(`${cluster.url}/`)
    expect(await mira.locator("header").innerText()).toContain("Mira Okafor")
    await approve(mira, number)
    const done = await cluster.until(
      "the release",
      async () => {
        const view = await cluster.rollout(number)
        return view.summary.phase === "succeeded" ? view : undefined
      },
      2 * slowMinute,
    )
    const approval = done.timeline.find(({ title }) => title.startsWith("Approved"))
    expect(approval).toMatchObject({ by: "Mira Okafor", title: "Approved by a signed-in user" })
    const exported = await run(["audit", "export", "papi", "--server", cluster.url])
    const file = join(cluster.dir, "papi.jsonl")
    const check = async (text: string) => {
      writeFileSync(file, text)
      return run(["audit", "check", file])
    }
    expect((await check(exported.stdout)).stdout).toMatch(/^papi: \d+ events without a gap or change/)
    expect(await check(exported.stdout.replace('"by":"Mira Okafor"', '"by":"Ana"'))).toMatchObject({
      code: 9,
      stdout: expect.stringContaining("does not match its hash"),
    })

    const stranger = await (await browser.newContext()).newPage()
    await atProvider(stranger, "unconfirmed@example.com")
    expect(await stranger.locator("h1").innerText()).toContain("returned no verified email address")
  })
})
