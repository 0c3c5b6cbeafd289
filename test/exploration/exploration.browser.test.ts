import { existsSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { describe, expect, it, onTestFinished } from "vitest"
import { noBrowser } from "../support/browser.ts"
import { explorerOf } from "../support/explorer.ts"

const { compare, screenshotsIn } = explorerOf("test/support/notes-app.js")

describe.skipIf(noBrowser)("an exploration", () => {
  it("signs up, writes and reads, and finds nothing in a release that differs only in times and identifiers", async () => {
    const { summary, pages, submittedForms } = await compare("")
    expect(summary).toMatchObject({ findings: [], differences: 0, skippedSteps: 0, signIn: "succeeded" })
    expect(pages).toEqual(expect.arrayContaining(["/", "/login", "/notes/:id", "/notes/new", "/settings"]))
    expect(submittedForms).toBe(3)
  })

  it("finds a form that silently stops saving, with steps and screenshots, from the earlier recording", async () => {
    const { findings, summary, progress } = await compare("unsaved")
    expect(findings.map(({ entry }) => entry)).toEqual(["explore unsaved /notes/new"])
    const [{ steps = [], before = "", after = "" } = {}] = findings
    expect(steps).toEqual([
      "Sign in.",
      "Open /notes/new",
      expect.stringMatching(/^Set "Title" to "Kwi.*"Save"\.$/),
    ])
    expect([before, after].map((name) => name !== "" && existsSync(join(screenshotsIn, name)))).toEqual([
      true,
      true,
    ])
    expect(summary.skippedSteps).toBeGreaterThan(0)
    expect(progress).not.toContain("Exploring the previous release")
  })

  it.each([
    [
      "script,dead-button,escaped,exposed",
      ["script /", "button /", "altered /notes/new", "exposed /notes/:id"],
    ],
    ["unsaved-field,unsaved-number,no-form", ["unsaved /notes/new", "unsaved /notes/:id", "form /settings"]],
    ["500", ["request /settings"]],
    ["lockout", ["sign-in /login"]],
  ] as const)("finds the faults %s", async (variant, expected) => {
    const { entries } = await compare(variant)
    expect(entries).toEqual(
      expect.arrayContaining(
        expected.map((entry) => expect.stringContaining(`explore ${entry.replace(/^script \/$/, "script")}`)),
      ),
    )
    expect(new Set(entries.map((entry) => entry.split(" ")[1]))).toEqual(
      new Set(expected.map((entry) => entry.split(" ")[0])),
    )
  })

  it("follows renamed and moved controls, and shows a changed total before any changed text", async () => {
    const { summary, differences } = await compare("redesign,total")
    expect(summary).toMatchObject({ findings: [], skippedSteps: 0 })
    expect(differences.flatMap(({ changes }) => changes).find(({ kind }) => kind !== "obstacle")).toEqual({
      kind: "number",
      before: "Total: 0 hours",
      after: "Total: 1 hours",
    })
  })

  it("lists a form whose new field it cannot fill, and blames the release for nothing behind it", async () => {
    const { summary, refusedForms } = await compare("new-field")
    expect(summary.findings).toEqual([])
    expect(refusedForms).toContainEqual({ page: "/notes/new", fields: ["Title", "Text", "Hours"] })
  })

  it("lets no page reach another port of this machine, also over HTTPS", async () => {
    const requests: unknown[] = []
    const region = createServer((request, response) => response.end(String(requests.push(request.url))))
    await new Promise<void>((resolve) => region.listen(0, "127.0.0.1", resolve))
    onTestFinished(() => void region.close())
    const beacon = `http://127.0.0.1:${(region.address() as AddressInfo).port}/`
    const { summary } = await compare("", {
      settings: `{ steps: 20, url: "https://notes.example", env: { BEACON: "${beacon}" } }`,
    })
    expect([summary.signIn, requests]).toEqual(["succeeded", []])
  })

  it("signs in after a sign-up that leads to the sign-in page", async () => {
    const { pages } = await compare("sign-in-first", { previous: "sign-in-first", settings: "{ steps: 20 }" })
    expect(pages).toEqual(expect.arrayContaining(["/login?registered=true", "/notes/new"]))
  })

  it("says why a release that does not start cannot be explored", async () => {
    await expect(compare("", { start: "echo Error SESSION_SECRET is missing; exit 1" })).rejects.toThrow(
      /^the new release exited in the throwaway environment: .*SESSION_SECRET is missing/,
    )
  })
})
