import { expect, it, onTestFinished } from "vitest"
import { openSite } from "../../src/router/skew/site.fixture.ts"
import { noBrowser, openBrowser } from "../support/browser.ts"

it.skipIf(noBrowser)("keeps an old Chromium tab working after a release, also beside a new tab", async () => {
  const { address, promote } = await openSite()
  const browser = await openBrowser()
  onTestFinished(() => browser.close())
  const context = await browser.newContext()
  const [oldTab, newTab] = [await context.newPage(), await context.newPage()]
  const api = "fetch('/api').then((response) => response.text())"
  await oldTab.goto(`http://${address}/`)

  await promote()
  expect(await oldTab.evaluate(api)).toBe("r1")

  await newTab.goto(`http://${address}/`)
  expect([await newTab.title(), await newTab.evaluate(api)]).toEqual(["r2", "r2"])
  await oldTab.evaluate("import('/spa/lazy-r1Ab3xYz.js')")
  expect(await oldTab.title()).toBe("r1r1")
  const action = "fetch('/', { method: 'POST', body: 'x', headers: { 'next-action': 'r1' } })"
  expect(await oldTab.evaluate(`${action}.then((response) => response.text())`)).toBe("r1:x")

  await oldTab.reload()
  expect(await oldTab.title()).toBe("r2")
})
