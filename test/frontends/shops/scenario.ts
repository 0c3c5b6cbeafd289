import { deepEqual, equal, ok } from "node:assert/strict"
import type { Browser, BrowserContext } from "playwright-core"
import type { RolloutSummary } from "../../../src/api/contract/views.ts"
import { sleep, until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { Project } from "../../apps/project.ts"
import type { Cluster } from "../../support/cluster.ts"
import { step } from "../../support/steps.ts"
import { Tab } from "../tab.ts"
import { cachedShop } from "./cached.ts"
import { protectedPath, type Shop, type ShopRelease } from "./shop.ts"
import { signInShop } from "./sign-in.ts"
import { workboxShop } from "./workbox.ts"

export const shops: readonly Shop[] = [workboxShop, cachedShop, signInShop]

type ShopContext = { readonly cluster: Cluster; readonly browser: Browser }

/** Visits to each release while the traffic is split. */
const visitsPerRelease = 5

/** Takes a shop through a good release, a rollback and a security fix. Each canary waits for its visitors. */
export async function shopScenario(
  shop: Shop,
  { cluster, browser }: ShopContext,
  settings: string,
): Promise<void> {
  const { name } = shop
  const project = new Project(name, cluster)
  const [port = 0] = await freePorts(1)
  const release = async (next: ShopRelease): Promise<string> => {
    const region = `{ name: production, listen: ${port}, strategy: immutable, compare: { for: 5s }, bake: 0s }`
    const autonomy = next.version === "v1" ? "" : "autonomy: { advance: manual }\n"
    project.write({
      "immunity.yaml": `version: 1\napp: ${name}\n${shop.run}\n${autonomy}${settings}regions: [${region}]\n`,
    })
    await shop.write(project, next)
    return project.commit(next.version)
  }
  project.git("init", "--quiet", "--initial-branch=main")
  const first = await release({ version: "v1" })
  await project.immunity("app", "add", ".")
  await step(`${name}, first release`, () => project.expectOutcome(first, "succeeded"))
  const { url, checkAtRest, close } = await shop.deploy(project, port)
  const visitors = new Visitors(browser, url, shop.interactions)
  const atRest = async (version: string): Promise<string> =>
    [await visitors.allReach(version), await checkAtRest?.()].filter(Boolean).join("; ")
  const approveUntil = (
    what: string,
    isDone: (active: RolloutSummary | undefined) => boolean,
  ): Promise<unknown> =>
    until(what, async () => {
      await sleep(500)
      const active = (await cluster.plane.app(name)).regions[0]?.active
      if (isDone(active)) return true
      if (active?.asks)
        await project.immunity(
          "approve",
          `${name}#${active.number}`,
          "--reason",
          "visited",
          "--yes",
          "--detach",
        )
      return false
    })
  const canary = async (next: ShopRelease, previous: string): Promise<string> => {
    await release(next)
    await approveUntil("the canary", (active) => active?.asks === true && active.weight > 0)
    return visitors.visitBoth([previous, next.version])
  }
  const promote = (): Promise<unknown> => approveUntil("the promotion", (active) => active === undefined)
  try {
    await step(`${name}, at rest`, () => atRest("v1"))
    await step(`${name}, canary of a good release`, () => canary({ version: "v2" }, "v1"))
    await step(`${name}, after the good release`, () => promote().then(() => atRest("v2")))
    await step(`${name}, canary that is rolled back`, () => canary({ version: "v3" }, "v2"))
    await step(`${name}, after the rollback`, async () => {
      await project.immunity("rollback", name, "--reason", "wrong prices", "--yes")
      await project.immunity("lock", "release", name, "--reason", "investigated", "--yes")
      return atRest("v2")
    })
    await step(`${name}, canary of a security fix`, () => canary({ version: "v4", isFixed: true }, "v2"))
    await step(`${name}, protected file`, async () => {
      await promote()
      for (const headers of [{ "sec-fetch-dest": "image" }, { "sec-fetch-dest": "script" }])
        equal((await fetch(new URL(protectedPath, url), { headers })).status, 404)
      ok((await project.immunity("status", name)).includes("open tabs can still reach"))
      await project.immunity("pools", "close", name, "--reason", "security fix", "--yes")
      await until(
        "the old tabs to lose the file",
        async () => (await visitors.statuses(protectedPath)).every((status) => status === 404),
        20_000,
      )
      return "404 for new clients at once, and for old tabs after pools close"
    })
    await step(`${name}, after the security fix`, () => atRest("v4"))
  } finally {
    await visitors.close()
    close?.()
  }
}

/** Browsers that keep their cookies, caches and service workers from one release to the next. */
class Visitors {
  readonly #browser: Browser
  readonly #url: string
  readonly #interactions: readonly string[]
  readonly #returning: BrowserContext[] = []

  constructor(browser: Browser, url: string, interactions: readonly string[]) {
    this.#browser = browser
    this.#url = url
    this.#interactions = interactions
  }

  /** New visitors load the page twice, the second time from what the first load stored. One per release stays. */
  async visitBoth(versions: readonly string[]): Promise<string> {
    const seen: string[] = []
    const count = (version: string): number => seen.filter((one) => one === version).length
    while (versions.some((version) => count(version) < visitsPerRelease)) {
      ok(seen.length < 150, `too few visitors reached both releases: ${versions.map(count)}`)
      const context = await this.#browser.newContext()
      const version = await this.#visit(context)
      await sleep(300)
      equal(await this.#visit(context), version)
      seen.push(version)
      if (count(version) === 1) this.#returning.push(context)
      else await context.close()
    }
    return `no broken page: ${versions.map((version) => `${count(version)} visitors on ${version}`).join(", ")}`
  }

  /** A new visitor and every returning one get this version within a few loads, none of them broken. */
  async allReach(version: string): Promise<string> {
    // The pages that a cache has stored expire meanwhile.
    await sleep(3_500)
    this.#returning.push(await this.#browser.newContext())
    let max = 0
    for (const context of this.#returning) {
      let loads = 1
      for (; (await this.#load(context)) !== version; loads++) {
        ok(loads < 5, `a returning visitor is stuck before ${version}`)
        await sleep(2_500)
      }
      equal(await this.#visit(context), version)
      max = Math.max(max, loads)
    }
    return `${this.#returning.length} visitors on ${version} by load ${max}`
  }

  /** The status of a path, with the cookies of each returning visitor. */
  statuses(path: string): Promise<readonly number[]> {
    return Promise.all(
      this.#returning.map(async (context) => {
        const cookie = (await context.cookies()).map(({ name, value }) => `${name}=${value}`).join("; ")
        return (await fetch(new URL(path, this.#url), { headers: { cookie } })).status
      }),
    )
  }

  async close(): Promise<void> {
    for (const context of this.#returning) await context.close()
  }

  async #load(context: BrowserContext): Promise<string> {
    return (await this.#freshTab(context)).load(this.#url)
  }

  async #visit(context: BrowserContext): Promise<string> {
    const tab = await this.#freshTab(context)
    const version = await tab.load(this.#url)
    deepEqual(new Set(await tab.use(this.#interactions)), new Set([version]))
    return version
  }

  async #freshTab(context: BrowserContext): Promise<Tab> {
    for (const open of context.pages()) await open.close()
    return Tab.open(context)
  }
}
