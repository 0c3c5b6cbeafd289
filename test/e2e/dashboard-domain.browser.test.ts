// The dashboard's domain from its installation to its removal, with a real authority, router and browser.
import { mkdirSync, writeFileSync } from "node:fs"
import { createServer, request as plainRequest } from "node:http"
import { request } from "node:https"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import type { Browser, Page } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest"
import { giveAccount, hasPebble, pebble } from "../../src/router/acme/pebble.fixture.ts"
import { served } from "../../src/testing/core-scenarios.ts"
import { papiPolicy } from "../../src/testing/core-world.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { apiAlone } from "../support/api-alone.ts"
import { flawsOf, noBrowser, openBrowser } from "../support/browser.ts"
import { Cluster } from "../support/cluster.ts"
import { smallPapi, stopAtFirstFailure } from "../support/for-tests.ts"
import { immunity, type Ran } from "../support/run.ts"

vi.setConfig({ testTimeout: 5 * slowMinute })

if (noBrowser !== undefined) console.error(`SKIPPED: ${noBrowser}`)

const domain = "ops.shop.test"
const [http = 0, https = 0, nowhere = 0] = await freePorts(3)
const origin = `https://${domain}:${https}`

/** Receives notifications, and shows a link as a chat on another site would. */
const notices: string[] = []
const chat = createServer(async (incoming, response) => {
  if (incoming.method === "POST") notices.push(await text(incoming))
  const link = new URLSearchParams(incoming.url?.slice(1)).get("link")
  response.setHeader("content-type", "text/html").end(`<a href="${link}">Open</a>`)
}).listen(0, "127.0.0.1")
const chatUrl = (): string => `http://127.0.0.1:${(chat.address() as AddressInfo).port}/`
afterAll(() => void chat.close())

const pipeline = ([production]: readonly number[], hosts = 'shop.test, "*.shop.test"'): string =>
  smallPapi(`regions:
  - { name: production, listen: ${production}, host: [${hosts}], bake: 0s, compare: { for: 20s, warmup: 0s } }
autonomy: { halt: manual, rollback: manual }
notify: [{ webhook: "${chatUrl()}" }]
`)

type Sent = {
  readonly method?: string
  readonly headers?: object
  readonly name?: string
  readonly isPlain?: true
}

function send(path: string, { method, headers, name = domain, isPlain }: Sent = {}) {
  const target = {
    host: "127.0.0.1",
    port: isPlain ? http : https,
    servername: name,
    rejectUnauthorized: false,
  }
  return new Promise<{ readonly status: number | undefined; readonly body: string }>((resolve, reject) =>
    (isPlain ? plainRequest : request)(
      { ...target, path, method, headers: { host: `${name}:${target.port}`, ...headers }, agent: false },
      async (response) => resolve({ status: response.statusCode, body: await text(response) }),
    )
      .on("error", reject)
      .end(),
  )
}

describe.skipIf(noBrowser !== undefined || !hasPebble)("the dashboard's domain", () => {
  const cleanUps: (() => unknown)[] = []
  let cluster: Cluster
  let browser: Browser
  let page: Page
  let dir = ""
  let password = ""
  stopAtFirstFailure()

  beforeAll(async () => {
    const prepare = (root: string): void => {
      dir = join(root, "server")
      mkdirSync(join(dir, "router"), { recursive: true })
      const settings = { http: `127.0.0.1:${http}`, https: `127.0.0.1:${https}` }
      writeFileSync(join(dir, "router/settings.json"), JSON.stringify(settings))
    }
    cluster = await Cluster.open(1, pipeline, { prepare })
    cluster.serve()
    await until(
      "the agent",
      () => cluster.agent.observe([], AbortSignal.timeout(5_000)).then(({ router }) => router),
      slowMinute,
    )
    await immunity(["user", "reading", "everybody", "--dir", dir])
    // Chromium aborts its HTTP/2 requests whenever a container of another test adds a network interface.
    browser = await openBrowser(
      "--disable-http2",
      "--host-resolver-rules=MAP *.test 127.0.0.1",
      "--no-proxy-server",
    )
    const phone = { viewport: { width: 375, height: 667 }, isMobile: true, hasTouch: true }
    page = await browser.newPage({ ...phone, ignoreHTTPSErrors: true })
    page.setDefaultTimeout(slowMinute / 3)
  }, 3 * slowMinute)

  afterAll(async () => {
    await browser?.close()
    for (const step of cleanUps.toReversed()) await step()
    expect(await cluster?.close()).toEqual([])
  }, 2 * slowMinute)

  /** Writes units that no systemd reads. */
  const install = (name: string): Promise<Ran> =>
    immunity(
      [
        "service",
        "install",
        "--user",
        "--dir",
        dir,
        "--port",
        String(cluster.ports[0]),
        "--dashboard-domain",
        name,
      ],
      {
        XDG_CONFIG_HOME: join(cluster.dir, "config"),
        XDG_RUNTIME_DIR: join(cluster.dir, "runtime"),
      },
    )

  const isSignInShown = async (): Promise<boolean> => (await send("/login")).body.includes("<h1>Sign in</h1>")

  /** Commits a bad release, and follows the link of its notification. */
  async function followProposal(subject: string): Promise<string> {
    const commit = cluster.commit(subject, "errors")
    const load = setInterval(() => {
      void fetch(`http://127.0.0.1:${cluster.ports[1]}/`, { method: "POST" })
        .then((response) => response.text())
        .catch(() => undefined)
    }, 25)
    await cluster.climb(commit, "holding").finally(() => clearInterval(load))
    const link = `${origin}/a/papi/r/${(await cluster.app()).rollouts[0]?.number}`
    await cluster.until(
      "the notification",
      async () => notices.find((one) => one.includes(`"${link}"`)),
      slowMinute,
    )
    await page.goto(`${chatUrl()}?link=${link}`)
    await page.getByRole("link").click()
    await page.waitForURL(link)
    return commit
  }

  async function look(name: string): Promise<void> {
    await page.waitForLoadState()
    expect(await flawsOf(page), name).toEqual([])
  }

  async function answer(button: string): Promise<void> {
    const header = await page.locator("header").boundingBox()
    await page.locator("summary", { hasText: button }).first().tap()
    const form = page.locator("details[open] form")
    await form.getByLabel(/reason/i).fill("decided on the phone")
    await page.getByText("Paused while a form is open").waitFor()
    expect(await page.locator("header").boundingBox()).toEqual(header)
    await look("form")
    const posted = page.waitForResponse((response) => response.request().method() === "POST")
    await form.getByRole("button").tap()
    const response = await posted
    expect(response.status() === 303 || (await response.text())).toBe(true)
  }

  it("refuses a name that is not a host name", async () => {
    expect(await install("https://ops.shop.test")).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(
        /--dashboard-domain must be a host name .* not "https:\/\/ops.shop.test"/,
      ),
    })
  })

  it("says what is missing, and serves nothing without a certificate", async () => {
    const { stdout } = await install(domain)
    expect(stdout).toContain("ops.shop.test has no certificate yet")
    expect(stdout).toContain("Only users can sign in")
    for (const path of ["/login", "/v1/apps"])
      expect((await send(path, { isPlain: true, headers: { "x-forwarded-proto": "https" } })).status).toBe(
        403,
      )

    const directory = `https://127.0.0.1:${nowhere}/dir`
    await giveAccount(join(dir, "router/certificates"), {
      mail: "ops@shop.test",
      termsAcceptedAt: "2026-12-01",
      directory,
    })
    expect((await install(domain)).stdout).toMatch(/is unavailable, .*ECONNREFUSED.*\n.*point the DNS record/)
  })

  it("gets a certificate before there is an application", async () => {
    const addresses = { http: `127.0.0.1:${http}`, https: `127.0.0.1:${https}` }
    const account = await pebble({
      ...addresses,
      seconds: 86_400,
      cleanUp: (step) => void cleanUps.push(step),
    })
    await giveAccount(join(dir, "router/certificates"), account)
    const { stdout } = await immunity(["user", "set", "ana", "--role", "administer", "--dir", dir])
    password = /shown only now: ([a-z-]{23})\n/.exec(stdout)?.[1] ?? ""
    await until("the sign-in page", async () => (await isSignInShown()) || undefined, 2 * slowMinute)
    expect((await install(domain)).stdout).toContain(`the router serves ${origin}`)
    const doctor = await immunity(["doctor", "--dir", dir, "--server", cluster.url])
    expect(doctor.stdout).toMatch(/healthy +dashboard +the router serves/)
  })

  it("is not taken by an application's wildcard, and takes no name from an application", async () => {
    const first = cluster.commit("first version", "none")
    await cluster.add()
    await cluster.climb(first, "succeeded")
    expect(await isSignInShown()).toBe(true)
    expect((await install("shop.test")).stderr).toContain("shop.test is a host of papi/production")
  })

  it("refuses every route without a session, also for a client that poses as local", async () => {
    const { api, routes } = await apiAlone(served(papiPolicy()))
    await api.close()
    const headers = {
      "x-forwarded-for": "127.0.0.1",
      via: "1.1 other",
      connection: "close, via, x-forwarded-for",
    }
    const admitted = new Set<string>()
    for (const { method, url } of routes) {
      const { status } = await send(url.replace(":app", "papi").replaceAll(/:\w+/g, "1"), { method, headers })
      if (status !== 401) admitted.add(url)
    }
    expect([...admitted].sort()).toEqual(["/login", "/login/provider"])
    expect((await fetch(`${cluster.url}/v1/apps`)).status).toBe(200)
  })

  it("lets the owner follow a notification on a phone, sign in, read the cause and roll back", async () => {
    const commit = await followProposal("Speed up the checkout")
    const link = page.url()
    for (const given of ["a typing mistake", password]) {
      await look(given === password ? "mistake" : "sign-in")
      await page.getByLabel("Name").fill("ana")
      await page.getByLabel("Password").fill(given)
      await page.getByRole("button", { name: "Sign in" }).tap()
      if (given !== password)
        await page.getByRole("alert").getByText("incorrect username or password").waitFor()
    }
    await page.waitForURL(link)
    await look("proposal")
    // Either the error rate or the signal for endpoints may be the first to prove the failures.
    expect(await page.locator("main").innerText()).toMatch(
      /with a proposed rollback: (error_rate: .* requests failed|endpoints: .* requests returned 500)/,
    )
    await answer("Roll back")
    await cluster.climb(commit, "rolled-back")
    await page.reload()
    await look("rolled-back")
    expect(JSON.stringify(await cluster.timeline())).toContain('"by":"ana"')
  })

  it("keeps the session for the next notification, whose proposal the owner declines", async () => {
    for (const { id } of (await cluster.app()).locks)
      await cluster.call("POST", `/v1/apps/papi/locks/${id}/release`, { reason: "a test", finding: "bad" })
    await followProposal("Speed up the checkout again")
    await answer("Decline the rollback")
    await page.getByText("Proposed rollback declined").first().waitFor()
  })

  it("sends its cookie to no application, and refuses an application's form", async () => {
    const sent = await page.goto(`https://shop.test:${https}/`)
    expect((await sent?.request().allHeaders())?.cookie ?? "").not.toContain("__Host-immunity")
    await page.setContent(
      `<form method="post" action="${origin}/a/papi/do/pause"><input name="reason" value="x"><button>Go</button></form>`,
    )
    await page.getByRole("button").click()
    await page.getByText("cross-site request rejected").waitFor()
  })

  it("stays with the dashboard when another application claims it, also while the control plane is down", async () => {
    const file = smallPapi(`regions:\n  - { name: production, host: ${domain}, bake: 0s }\n`).replace(
      "papi",
      "blog",
    )
    const repository = cluster.repositoryOf("blog", "examples/papi", file)
    cluster.commit("first version", "none", {}, repository)
    expect(await cluster.call("POST", "/v1/apps", { url: repository, app: "blog" })).toMatchObject({
      warning: expect.stringContaining("the dashboard's domain"),
    })
    const status = async () => JSON.stringify(await cluster.plane.app("blog"))
    await expect
      .poll(status, { timeout: 2 * slowMinute })
      .toContain(`host ${domain} is the dashboard's domain`)
    await cluster.plane.end()
    expect((await send("/login")).status).toBeGreaterThanOrEqual(502)
    cluster.serve()
    await until("the sign-in page", async () => (await isSignInShown()) || undefined, slowMinute)
    await page.goto(`${origin}/a/papi`)
    await page.getByRole("button", { name: "Sign out" }).waitFor()
  })

  it("can be removed, after which notifications link to the tunnel again", async () => {
    expect((await install("none")).stdout).toContain("The dashboard has no domain")
    expect((await send("/v1/apps")).body).not.toContain('"app"')
    // The application that has been waiting for the name gets it.
    await expect.poll(async () => (await send("/healthz")).status, { timeout: slowMinute }).toBe(200)
    expect(await cluster.call("GET", "/healthz")).not.toHaveProperty("dashboard")
    notices.length = 0
    await cluster.call("POST", "/v1/apps/papi/locks", { reason: "a test" })
    await until(
      "a link to the tunnel",
      async () => notices.find((one) => one.includes(`${cluster.url}/a/papi`)),
      slowMinute,
    )
  })
})
