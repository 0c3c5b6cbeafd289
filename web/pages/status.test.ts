import { expect, it } from "vitest"
import { appView } from "../../src/api/views/app-view.ts"
import type { Application } from "../../src/core/state/application.ts"
import { atProd3, served } from "../../src/testing/core-scenarios.ts"
import { verdict } from "../../src/testing/core-world.ts"
import { pageProps } from "../../test/support/page-props.ts"
import { pages } from "../pages.tsx"

const viewOf = (app: Application) => appView(app, 1, [], 0)

it("after a rollback the badge says that it is locked, its rollout that it was rolled back, its commit that it is blocked", () => {
  const { world, rollout, commit } = atProd3()
  world.evaluate([verdict("worse", true)])
  world.settle()
  expect(rollout().phase.name).toBe("rolled-back")
  const view = viewOf(world.state)
  expect(view).toMatchObject({ tone: "bad", word: "Locked", sentence: expect.stringMatching(/^Locked: /) })
  expect(view.commits.find((known) => commit.startsWith(known.commit))?.state).toBe("blocked")
  for (const html of [
    pages.render("app", pageProps(world.state, world.now)),
    pages.render("apps", pageProps(world.state, world.now)),
  ]) {
    expect(html).toMatch(/<span aria-hidden="true">✕<\/span> Locked/)
    expect(html).not.toMatch(/<\/span> Failed/)
  }
})

it("labels each application with its most important state", () => {
  const { state } = served()
  const word = (app: Application) => viewOf(app).word
  expect(word(state)).toBe("Healthy")
  expect(word({ ...state, ahead: { at: 1, seen: [], latest: 9 } })).toBe("Held")
  expect(word({ ...state, removed: { at: 1, by: "Mira", reason: "gone" } })).toBe("Being removed")
  expect(word(atProd3().world.state)).toBe("Deploying")
  const paused = viewOf({ ...state, paused: { at: 1, by: "Mira", reason: "an audit." } })
  expect(paused).toMatchObject({
    word: "Paused",
    sentence: expect.stringMatching(/^Paused by Mira: an audit; [0-9a-z]{7} is live in production\.$/),
    todo: "To resume deployments, run: immunity resume papi --reason WHY",
  })
  const down = state.regions.map((region) => ({ ...region, instances: {} }))
  expect(word({ ...state, regions: down })).toBe("Down")
})
