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
