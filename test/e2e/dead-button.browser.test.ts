import type { Browser } from "playwright-core"
import { expect, it, onTestFinished } from "vitest"
import type { RolloutView } from "../../src/api/contract/views.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { noBrowser, openBrowser } from "../support/browser.ts"
import { clusterForTests, smallPapi } from "../support/for-tests.ts"

// The window outlasts the test, so that a slow machine cannot end it before enough visitors have come.
const cluster = await clusterForTests(1, ([port]) =>
  smallPapi(`regions:
  - { name: production, listen: ${port}, size: 2, canary: 50%, bake: 0s, compare: { for: 30m, warmup: 1s } }
`),
)

const server = (handler: string): string => `import { createServer } from "node:http"
const page = \`<!doctype html><title>Shop</title><link rel="icon" href="data:,"><button>Buy</button><output></output>
<script>
const [button, output] = document.querySelectorAll("button, output")
const order = { items: ["lamp"] }
const buy = async (items) => {
  await (await fetch("/checkout", { method: "POST", body: JSON.stringify(items) })).json()
  output.textContent = "Thank you"
}
button.addEventListener("click", () => ${handler})
</script>\`
createServer((request, response) => {
  const isCheckout = request.method === "POST" && request.url === "/checkout"
  response.setHeader("content-type", isCheckout ? "application/json" : "text/html")
  request.resume().on("end", () => response.end(isCheckout ? '{"ok":true}' : page))
}).listen(Number(process.env.PORT), "127.0.0.1")
`

it.skipIf(noBrowser)(
  "halts a release whose click handler throws, through visitor behaviour alone",
  { timeout: 4 * slowMinute },
  async () => {
    cluster.serve()
    const first = cluster.commit("Open the shop", "none", { "server.js": server("buy(order.items)") })
    await cluster.add()
    await cluster.climb(first, "succeeded")
    const browser = await openBrowser()
    onTestFinished(() => browser.close())
    const visit = await openVisitor(browser, `http://127.0.0.1:${cluster.ports[1]}/`)
    expect(await visit()).toBe("bought")

    const broken = cluster.commit("Read the cart", "none", { "server.js": server("buy(order.cart.items)") })
    await cluster.until(
      "the canary's first traffic",
      async () => (await cluster.rollout(2)).timeline.find(({ type }) => type === "step-reached"),
      slowMinute,
    )
    const outcomes = new Set<string>()
    const halted = await cluster.until<RolloutView>(
      `${broken.slice(0, 7)} to halt`,
      async () => {
        outcomes.add(await visit())
        const view = await cluster.rollout(2)
        return view.summary.phase === "holding" ? view : undefined
      },
      2 * slowMinute,
    )

    expect(outcomes).toEqual(new Set(["bought", "TypeError"]))
    expect(halted.look?.decision.action).toBe("halt")
    const worse = halted.look?.verdicts.filter(({ kind }) => kind === "worse")
    expect(worse?.map(({ metric }) => metric)).toEqual(["visitors"])
    expect(worse?.[0]?.because).toMatch(
      /\b0 of \d+ canary visitors reached POST \/checkout \(baseline \d+ of \d+\)/,
    )
  },
)

/** Each call is a new visitor who clicks Buy. It returns "bought", or the name of the error that the page threw. */
async function openVisitor(browser: Browser, url: string): Promise<() => Promise<string>> {
  const context = await browser.newContext()
  const page = await context.newPage()
  return async () => {
    await context.clearCookies()
    await page.goto(url)
    const outcome = page.evaluate<string>(`new Promise((resolve) => {
      addEventListener("error", (event) => resolve(event.error.name))
      new MutationObserver(() => resolve("bought")).observe(document.querySelector("output"), { childList: true })
    })`)
    await page.getByRole("button", { name: "Buy" }).click()
    return outcome
  }
}
