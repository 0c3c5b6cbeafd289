import { expect, it, vi } from "vitest"
import { printRollout } from "../../src/cli/print.ts"
import type { Application } from "../../src/core/state/application.ts"
import { served } from "../../src/testing/core-scenarios.ts"
import { pageProps } from "../../test/support/page-props.ts"
import { pages } from "../pages.tsx"

const usual: Application = {
  ...served().state,
  locks: [
    {
      id: 1,
      scope: { kind: "app" },
      at: 1,
      by: "Mira",
      because: "a look first",
      rollout: undefined,
      evidence: undefined,
    },
  ],
}
const ahead: Application = { ...usual, ahead: { at: 1, seen: ["papi-prod3-r9-1"], latest: 9 } }
const verbsOn = (html: string) => [...html.matchAll(/\/do\/([a-z-]+)/g)].map(([, verb]) => verb)
const appPage = (state: Application) =>
  (["app", "settings", "configuration"] as const).map((name) => pages.render(name, pageProps(state))).join("")
const rolloutOf = (state: Application) => pageProps(state).rollout

it("offers only resume while the servers are ahead of the journal", () => {
  expect(verbsOn(appPage(usual))).toEqual(expect.arrayContaining(["drill", "unlock"]))
  expect(verbsOn(appPage(ahead))).toEqual(["resume"])
})

it("while its servers are ahead a rollout says so first, on its page and in the terminal, and offers nothing", () => {
  const view = rolloutOf(ahead)
  expect(view).toMatchObject({ actions: [], behind: expect.stringContaining("papi-prod3-r9-1") })
  const page = pages.render("rollout", pageProps(ahead))
  expect(page).toContain("immunity resume papi --reason WHY")
  expect(page).not.toContain("No action is needed")
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true)
  printRollout(view)
  const output = write.mock.calls.join("")
  write.mockRestore()
  expect(output).toContain("ahead of the journal, which has no record of papi-prod3-r9-1")
  expect(rolloutOf(usual).behind).toBeUndefined()
})
