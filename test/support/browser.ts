import { existsSync, readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { type Browser, chromium, type Page } from "playwright-core"

const executablePath = "/usr/bin/chromium"

/** Why pages cannot be inspected here; undefined where they can. */
export const noBrowser = existsSync(executablePath)
  ? undefined
  : `${executablePath} is not installed; the pages were not looked at. Install Debian's package chromium.`

/** A browser that asks nothing of any other address than those it is sent to. */
export const openBrowser = (...args: readonly string[]): Promise<Browser> =>
  chromium.launch({
    executablePath,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      ...args,
    ],
  })

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8")

/** Everything wrong with how a page looks: it scrolls sideways, or axe finds that some users cannot use it. */
export async function flawsOf(page: Page): Promise<readonly string[]> {
  const fits = await page.evaluate("document.documentElement.scrollWidth <= innerWidth")
  await page.evaluate(axe)
  const found = (await page.evaluate(
    "axe.run(document, { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'] })",
  )) as {
    readonly violations: readonly {
      readonly id: string
      readonly nodes: readonly { readonly html: string }[]
    }[]
  }
  return [
    ...(fits ? [] : ["it scrolls sideways"]),
    ...found.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
  ]
}
