import { readFileSync } from "node:fs"
import { join } from "node:path"
import { PNG } from "pngjs"
import { describe, expect, it } from "vitest"
import { showsNoChange } from "../../src/core/exploration/describe.ts"
import { noBrowser } from "../support/browser.ts"
import { explorerOf } from "../support/explorer.ts"

const { compare, screenshotsIn } = explorerOf("test/support/board-app.js")

describe.skipIf(noBrowser)("an exploration of menus and layout", () => {
  it("clicks as a user does, and takes no protected post for a sign-in", async () => {
    const { summary, submittedForms, pages } = await compare("")
    expect([summary.signIn, submittedForms, showsNoChange(summary)]).toEqual(["none", 1, true])
    expect(pages).toEqual(expect.arrayContaining(["/archive", "/contact", "/feed"]))
  })

  it.each([
    [
      "hidden-save,dead-panel,broken-feed,dead-phone-menu",
      [
        'on /new, the button "Save" is hidden',
        'on /rules, the button "Tips" no longer shows "Be brief."',
        "on /feed, GET /feed returns 500",
        'on /, the link "New post" is hidden on a phone (and 1 more of this kind)',
      ],
    ],
    [
      "covered-on-phone,clipped-menu,no-scrolling",
      [
        'on /new, the button "Save" is covered by something else on a phone',
        'on /, the link "Archive" is cut off by its container',
        'on /people, the link "Contact" is outside the area that a user can scroll to',
      ],
    ],
    [
      "disabled-save,dead-hover-menu",
      [
        'on /new, the button "Save" is disabled after its form is filled in',
        'on /, the link "People" is hidden',
      ],
    ],
  ])("finds the faults %s", async (variant, expected) => {
    const { findings } = await compare(variant)
    expect(findings.map(({ because }) => because).sort()).toEqual(expected.sort())
  })

  it("finds the way past a new dialog and message, into a new panel, and to a link that now needs the pointer", async () => {
    const { summary } = await compare("welcome,toast,folded,hover-actions")
    expect(summary).toMatchObject({ findings: [], skippedSteps: 0 })
    expect(summary.differences).toBeGreaterThan(0)
  })

  it("does not take a response that the page never reads for a missing one", async () => {
    expect((await compare("no-store")).findings).toEqual([])
  })

  it("waits for the end of a script's animation", async () => {
    expect((await compare("slide")).differences).toEqual([])
  })

  it("shows what looks broken first, marks it, and stops nothing", async () => {
    const { findings, differences } = await compare("overlap,cut-off,sideways,border")
    expect(findings).toEqual([])
    expect(differences.slice(0, 3)).toMatchObject([
      { page: "/", changes: [{ kind: "overlap", after: '"Say something" overlaps "Board"' }] },
      { page: "/rules", changes: [{ kind: "cut-off", after: '"Be kind to each other" is cut off' }] },
      // Only the long title is wider than a phone.
      { page: "/", isPhone: true, changes: [{ kind: "sideways" }] },
    ])
    expect(differences.at(-1)).toMatchObject({ page: "/archive", changes: [{ kind: "picture" }] })
    const { data } = PNG.sync.read(readFileSync(join(screenshotsIn, differences[0]?.after ?? "")))
    expect(data.includes(Buffer.from([229, 72, 77, 255]))).toBe(true)
  })

  it("creates the long entry although only an empty list has the button that led to its form", async () => {
    const { differences } = await compare("empty-state,sideways", { previous: "empty-state" })
    expect(differences[0]).toMatchObject({ page: "/", isPhone: true, changes: [{ kind: "sideways" }] })
  })

  it("spends its last steps on a page that has changed, and lists those that it left out", async () => {
    const { summary, differences, leftOut } = await compare("chapters,new-ending", {
      previous: "chapters",
      settings: "{ steps: 30 }",
    })
    expect(differences.map(({ page }) => page)).toEqual(["/chapter-p"])
    expect(summary.cutShort).toMatchObject({ by: "steps", pages: leftOut?.pages.length })
    expect(leftOut?.pages).toContain("/chapter-o")
  })
})
