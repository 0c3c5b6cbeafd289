import { describe, expect, it, onTestFinished } from "vitest"
import type { Network, Request, Response } from "../../bench/incidents/browser.ts"
import { clients } from "../../bench/incidents/clients.ts"
import { cases } from "../../bench/incidents/sets.ts"
import { storefrontSourceOf } from "../../bench/incidents/storefront-case.ts"
import type { Goals } from "../../bench/incidents/visitors.ts"

const storefront = "../../bench/incidents/storefront/respond.js"
const { respond } = (await import(storefront)) as { respond: (request: Request, change: unknown) => Response }

const own = cases.filter(({ app }) => app === "storefront")
const unchanged = "the storefront is rebuilt without changes"

/** Runs the arrivals of some seconds against a release, in this process and without waiting. */
async function simulate(name: string, seconds = 100) {
  let state = 1
  const { random } = Math
  Math.random = () => {
    state = (state * 48_271) % 2_147_483_647
    return state / 2_147_483_647
  }
  onTestFinished(() => {
    Math.random = random
  })
  const of = own.find((candidate) => candidate.name === name) ?? expect.unreachable(name)
  const change: unknown = await import(`data:text/javascript;base64,${btoa(storefrontSourceOf(of))}`)
  const counts = { requests: 0, changed: 0 }
  const network: Network = {
    origin: "http://127.0.0.1",
    sleep: async () => undefined,
    send: async (request) => {
      const response = respond(request, change)
      counts.requests += 1
      if (response.headers["x-changed"] === "true") counts.changed += 1
      return response
    },
  }
  const visits: Goals[] = []
  for (const [kind, { arrivals, run }] of Object.entries(clients))
    for (let i = 0; i < arrivals * seconds; i++) {
      const result = await run(network)
      if (kind === "visitors") visits.push(result as Goals)
    }
  const reached = (goal: keyof Goals): number => visits.filter((goals) => goals[goal]).length / visits.length
  return { ...counts, purchases: reached("purchase"), signIns: reached("signIn") }
}

describe("the cases of the incident benchmark", () => {
  it("have unique names", () => {
    expect(new Set(cases.map(({ name }) => name)).size).toBe(cases.length)
  })

  it("get 20 requests per second, and a tenth of the visitors buy", async () => {
    const { requests, changed, purchases } = await simulate(unchanged, 1_000)
    expect(changed).toBe(0)
    expect(Math.round(requests / 1_000)).toBe(20)
    expect(purchases).toBeCloseTo(0.1, 1)
  })

  it.each(own.filter(({ name }) => name !== unchanged))("$name: the patch takes effect", async (of) => {
    const { changed, purchases, signIns } = await simulate(of.name)
    expect(changed).toBeGreaterThan(0)
    if (!of.isBad) expect(Math.min(purchases, signIns)).toBeGreaterThan(0.03)
  })

  it.each([
    ["the Buy button does nothing", "purchases"],
    ["/en/payment redirects to the home page", "purchases"],
    ["sign-in sends everyone back to the form", "signIns"],
  ] as const)("%s: visitors give up their %s", async (name, goal) => {
    expect((await simulate(name))[goal]).toBeLessThan(0.03)
  })
})
