import { describe, expect, it } from "vitest"
import { PathTemplates } from "./path-templates.ts"

const word = (n: number) =>
  n.toString(26).replace(/./g, (digit) => String.fromCharCode(97 + Number.parseInt(digit, 26)))

function learned(target: string, templates = new PathTemplates()) {
  for (let i = 0; i < 20; i++) templates.learn(target)
  return templates.find(target)?.name
}

describe("path templates", () => {
  it.each([
    ["/", "/"],
    ["/search?q=private/words", "/search"],
    ["/products/17/reviews/", "/products/:id/reviews/"],
    ["/api/v2/orders/0b9c1e52-3f6a-4c1d-9a57-1f0e2d3c4b5a", "/api/v2/orders/:id"],
    ["/contacts/ana@example.com", "/contacts/:id"],
    ["/users/alice/posts", "/users/:id/posts"],
    ["/staff/jane-doe", "/staff/:id"],
    ["/students/janeDoe/grades", "/students/:id/grades"],
    ["/account/change-email", "/account/change-email"],
    ["/users/me", "/users/me"],
    ["/password-reset/abcdefgh", "/password-reset/:id"],
    ["/s/xKqPZrTwLmNb", "/s/:id"],
    ["/blog/how-we-ship-on-fridays", "/blog/:id"],
    ["/assets/index-BxK3q9ab.js", "/assets/*.js"],
    ["/files/alice-smith.pdf", "/files/*.pdf"],
    ["/checkout.php", "/checkout.php"],
    ["/pt-BR/checkout", "/pt-BR/checkout"],
    ["/api/v1beta1/orders", "/api/v1beta1/orders"],
    ["/api/2.0/orders", "/api/2.0/orders"],
    ["/api/trpc/post.byId?batch=1", "/api/trpc/post.byId"],
    ["/'$(id)'/<b>", "/:id/:id"],
  ])("groups %s as %s", (target, name) => {
    expect(learned(target)).toBe(name)
  })

  it("does not name a word that was requested once", () => {
    const templates = new PathTemplates()
    templates.learn("/onetimelink")
    expect(templates.find("/onetimelink")).toBeUndefined()
  })

  it("learns that a position with many words is a variable", () => {
    const templates = new PathTemplates()
    expect(learned("/tags/red", templates)).toBe("/tags/red")
    for (let i = 0; i < 30; i++) templates.learn(`/tags/${word(i)}`)
    expect(templates.find("/tags/red")?.name).toBe("/tags/:id")
  })

  function withPages(prefixes: readonly string[], routes: readonly string[] = []) {
    const templates = new PathTemplates()
    const pages = [...routes, ...Array.from({ length: 30 }, (_, i) => `page-${word(i)}`), "buy-now"]
    for (let round = 0; round < 8; round++)
      for (const page of pages) for (const prefix of prefixes) templates.learn(`${prefix}/${page}`)
    return (target: string) => templates.find(target)?.name
  }

  it.each(["/en", "/en-GB", "/zh-Hans", "/api/v1.1", "/admin/de"])(
    "keeps 30 pages below %s apart",
    (prefix) => {
      expect(withPages([prefix])(`${prefix}/buy-now`)).toBe(`${prefix}/buy-now`)
    },
  )

  it("keeps the pages below a base path, and below each of a few tenants, apart", () => {
    expect(withPages(["/shop"], ["cart", "login", "about", "help"])("/shop/buy-now")).toBe("/shop/buy-now")
    expect(withPages(["/acme", "/globex"])("/globex/buy-now")).toBe("/globex/buy-now")
  })

  it("lets many locales share their endpoints", () => {
    const nameOf = withPages(["/en", "/de", "/fr", "/es", "/it", "/nl"])
    expect(["/en/buy-now", "/it/buy-now", "/nl/buy-now"].map(nameOf)).toEqual([
      "/en/buy-now",
      "/:locale/buy-now",
      "/:locale/buy-now",
    ])
  })

  it("lets many tenants share their endpoints, including one that is new", () => {
    const nameOf = withPages(Array.from({ length: 12 }, (_, i) => `/shop-${word(i)}`))
    expect(["/shop-a/buy-now", "/newcomer/buy-now"].map(nameOf)).toEqual([
      "/:tenant/buy-now",
      "/:tenant/buy-now",
    ])
  })

  it("does not take resources with the same actions for tenants", () => {
    const templates = new PathTemplates()
    for (let i = 0; i < 12; i++) learned(`/${word(i + 100)}/create`, templates)
    expect(learned("/orders/create", templates)).toBe("/orders/create")
  })

  it("keeps known endpoints and a bounded number of templates under a flood of paths", () => {
    const templates = new PathTemplates()
    learned("/checkout", templates)
    const names = new Set()
    for (let i = 0; i < 5_000; i++)
      names.add(learned(`/${word(i % 90)}/${word(i % 17)}/${word(i % 19)}`, templates))
    expect(names.size).toBeLessThanOrEqual(1_000)
    expect(templates.find("/checkout")?.name).toBe("/checkout")
  })
})
