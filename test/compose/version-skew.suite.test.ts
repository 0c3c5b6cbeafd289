import type { Page } from "playwright-core"
import { afterAll, describe, expect, it, onTestFinished } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { noBrowser, openBrowser } from "../support/browser.ts"
import { filesOf, roles } from "./notes-product.ts"
import { openSite } from "./site.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

/** Chromium cancels its requests whenever this machine gains a network, as it does for each group. */
const load = (tab: Page, url: string): Promise<number | undefined> =>
  tab.goto(url).then(
    (response) => response?.status(),
    (error) => (String(error).includes("ERR_NETWORK_CHANGED") ? load(tab, url) : Promise.reject(error)),
  )

describe.skipIf(!engine)("a release of a front end and its API", () => {
  if (!engine) return

  it.skipIf(noBrowser)(
    "gives no browser the page of one release and the API of another",
    { timeout: 10 * slowMinute },
    async () => {
      const { cluster, site } = await openSite(engine, {
        keys: roles,
        region: "canary: [50%, 100%], pause: 10s, compare: none, bake: 5s",
        files: filesOf(1),
      })
      const browser = await openBrowser()
      onTestFinished(() => browser.close())
      const tabs: Page[] = []
      const visit = async () => {
        const tab = await (await browser.newContext()).newPage()
        expect(await load(tab, site)).toBe(200)
        tabs.push(tab)
        return tab
      }
      const [old, reloaded] = [await visit(), await visit()]

      const second = cluster.commit("Change both", "none", filesOf(2))
      await cluster.climb(second, "shifting")
      for (let count = 0; count < 6; count++) await visit()
      await cluster.climb(second, "succeeded")
      const before = await reloaded.evaluate("calls")
      await load(reloaded, site)
      await expect.poll(() => reloaded.evaluate("calls.length")).toBeGreaterThan(2)

      expect([await old.textContent("h1"), await reloaded.textContent("h1")]).toEqual(["Notes 1", "Notes 2"])
      const statuses = [before, ...(await Promise.all(tabs.map((tab) => tab.evaluate("calls"))))].flat()
      expect(new Set(statuses)).toEqual(new Set([200]))
    },
  )
})
