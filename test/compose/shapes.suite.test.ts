// Each fault on a product that has every shape of a Compose project, with the file of `init` and three signed-in users.
import { execFileSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { Agent } from "node:http"
import { dirname, join, resolve } from "node:path"
import { setTimeout } from "node:timers/promises"
import { afterAll, expect, it } from "vitest"
import { parse, stringify } from "yaml"
import { send } from "../../bench/incidents/send.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { git } from "../support/cluster.ts"
import { inPart } from "../support/part.ts"
import { type Fault, filesOf } from "./orders-product.ts"
import { openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

const during = "during the rollout"
const late = "after the previous release has stopped"

const cases: readonly { readonly fault: Fault; readonly when: string }[] = [
  { fault: "save", when: during },
  { fault: "save", when: late },
  { fault: "one page in five", when: during },
  { fault: "one page in five", when: late },
  { fault: "jobs", when: late },
  { fault: "API crash", when: during },
  { fault: "API crash", when: late },
  { fault: "worker crash", when: during },
]

const patience = { timeout: 12 * slowMinute, interval: 2_000 }

/** The file that `init` writes, without the sandbox, which has no users. */
function settingsOfInit(folder: string, socket: string) {
  for (const [name, text] of Object.entries(filesOf("first"))) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  git(folder, "init", "--quiet")
  git(folder, "add", "--all")
  const env = { ...process.env, DOCKER_HOST: `unix://${socket}`, IMMUNITY_BROWSER: "none" }
  execFileSync(resolve("bin/immunity"), ["init"], { cwd: folder, env, stdio: "ignore" })
  const { version, app, run, regions, ...keys } = parse(readFileSync(join(folder, "immunity.yaml"), "utf8"))
  const { name, listen, ...region } = regions.at(-1)
  const inline = (settings: object) => JSON.stringify(settings).slice(1, -1)
  return { keys: stringify(keys), region: inline(region), run: inline(run) }
}

let settings: ReturnType<typeof settingsOfInit> | undefined

it.skipIf(!engine).for(inPart(cases))(
  "rolls back the fault '$fault' that begins $when",
  { timeout: 30 * slowMinute },
  async ({ fault, when }, { onTestFinished }) => {
    if (!engine) return
    const isLate = when === late
    settings ??= settingsOfInit(engine.folder(), engine.socket)
    const { cluster, text } = await openSite(engine, {
      ...settings,
      ...(isLate && { run: "keepFor: 10s" }),
      files: filesOf("first"),
    })
    const users = new Users(cluster.ports[1] ?? 0)
    onTestFinished(() => users.stop())
    await expect.poll(() => users.saved.length, patience).toBeGreaterThan(20)

    const bad = cluster.commit("Show the customer", "none", filesOf("second", fault))
    await expect.poll(() => users.hasSeen("second"), patience).toBe(true)
    if (isLate) {
      await cluster.climb(bad, "succeeded", cluster.plane, patience.timeout)
      const names = () => engine.command("ps", "--filter", "name=_api$", "--format", "{{.Names}}").trim()
      await expect.poll(() => names().split("\n"), patience).toHaveLength(1)
    } else expect((await cluster.rollout(2)).summary.phase).not.toBe("succeeded")
    expect(users.failed).toEqual({ pages: 0, saves: 0 })

    await text("/api/trigger", "POST")
    await cluster.climb(bad, "rolled-back", cluster.plane, patience.timeout)
    await cluster.quiet()
    const failed = { ...users.failed }
    const saved = users.saved.length
    await expect.poll(() => users.saved.length, patience).toBeGreaterThan(saved + 5)
    await users.stop()

    expect(users.failed).toEqual(failed)
    expect(await text("/api/release")).toBe('"first"')
    const orders = async (): Promise<{ note: string; invoice: string }[]> =>
      JSON.parse(await text("/api/export"))
    await expect
      .poll(async () => (await orders()).slice(-5).map(({ invoice }) => invoice), patience)
      .toEqual(Array(5).fill("sent"))
    const all = await orders()
    expect(all.map(({ note }) => note)).toEqual(expect.arrayContaining(users.saved))
    const jobs = all.filter(({ invoice }) => invoice === "lost").length
    console.info(`${fault}, ${when}: ${failed.pages} pages, ${failed.saves} saves and ${jobs} jobs failed`)
  },
)

/** Three signed-in users of a single-page application. Each acts every four seconds, and reloads at every tenth action. */
class Users {
  readonly failed = { pages: 0, saves: 0 }
  readonly saved: string[] = []
  readonly #releases = new Set<string>()
  readonly #port: number
  readonly #done: Promise<unknown>
  #isStopped = false

  constructor(port: number) {
    this.#port = port
    this.#done = Promise.all([0, 1, 2].map((user) => this.#use(user)))
  }

  hasSeen(release: string): boolean {
    return this.#releases.has(JSON.stringify(release))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#done
  }

  async #use(user: number): Promise<void> {
    const request = browserOf(user, this.#port)
    await setTimeout(user * 1_300)
    for (let action = 0; !this.#isStopped; action++) {
      if (action % 10 === 0) {
        if ((await request("GET", "/")) === undefined) this.failed.pages++
        this.#releases.add((await request("GET", "/api/release")) ?? "")
      } else if ((action + user) % 3 === 0) {
        const note = `note ${action} of user ${user}`
        if ((await request("POST", "/api/orders", note)) === undefined) this.failed.saves++
        else this.saved.push(note)
      } else if ((await request("GET", `/api/orders/${action + 7 * user + 1}`)) === undefined)
        this.failed.pages++
      await setTimeout(4_000)
    }
  }
}

/** Sends requests with one user's cookies, and returns the body of a successful response. */
function browserOf(user: number, port: number) {
  const agent = new Agent()
  const cookies = new Map([["session", `session=user${user}`]])
  return async (method: string, url: string, body = "") => {
    const isPage = url === "/"
    const headers = {
      "user-agent": `Mozilla/5.0 (X11; Linux x86_64) Firefox/14${user}.0`,
      accept: isPage ? "text/html" : "application/json",
      "sec-fetch-site": "same-origin",
      "sec-fetch-mode": isPage ? "navigate" : "cors",
      "sec-fetch-dest": isPage ? "document" : "empty",
      referer: `http://127.0.0.1:${port}/`,
      cookie: [...cookies.values()].join("; "),
    }
    const response = await send(agent, port, { method, url, headers, body })
    for (const [pair = ""] of [response.headers["set-cookie"] ?? []].flat().map((line) => line.split(";")))
      cookies.set(pair.split("=")[0] ?? "", pair)
    return response.status === 200 ? response.body : undefined
  }
}
