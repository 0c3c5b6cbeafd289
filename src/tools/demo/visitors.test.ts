import { expect, it } from "vitest"
import type { Outgoing } from "./traffic.ts"
import { Visitors } from "./visitors.ts"

/** Visitors of a page whose button runs this code. */
function shopWith(handler: string): { readonly visitors: Visitors; readonly writes: readonly Outgoing[] } {
  const writes: Outgoing[] = []
  const body = `<button>Buy</button><script>document.querySelector("button").onclick = () => ${handler}</script>`
  const visitors = new Visitors({
    send: async (_, outgoing) => {
      if (outgoing.method === "POST") writes.push(outgoing)
      return { body, cookies: ["pin=r2; Path=/"] }
    },
  })
  visitors.start("127.0.0.1:1", 100)
  return { visitors, writes }
}

it("a visitor sends what the button's handler sends, with the page's cookie", async () => {
  const { visitors, writes } = shopWith('fetch("/checkout", { method: "POST" })')
  await expect.poll(() => writes.length).toBeGreaterThan(0)
  await visitors.stop()
  expect(writes[0]).toMatchObject({
    path: "/checkout",
    headers: { cookie: "pin=r2", referer: "http://127.0.0.1:1/shop" },
  })
  expect(visitors.deadClicks).toEqual([])
})

it("a handler that throws sends nothing", async () => {
  const { visitors, writes } = shopWith('fetch("/checkout", { method: "POST", body: cart.lines })')
  await expect.poll(() => visitors.deadClicks.length).toBeGreaterThan(0)
  await visitors.stop()
  expect(writes).toEqual([])
})
