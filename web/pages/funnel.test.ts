import { expect, it } from "vitest"
import { funnelView } from "../../src/api/dashboard/funnel.ts"
import { signalTable } from "../../src/api/dashboard/signals.ts"
import { intervalOf, judged, visitsTo } from "../../src/api/dashboard/visits.fixture.ts"
import { pageProps } from "../../test/support/page-props.ts"
import { pages } from "../pages.tsx"

const intervals = [intervalOf(visitsTo({}), visitsTo({ "POST /<img>": 80 }))]
const { app, rollout } = judged(intervals)
const props = { ...pageProps(app), signals: signalTable(rollout, intervals) }

it("shows a lost step as text, with the form that accepts it", () => {
  const page = pages.render("rollout", { ...props, funnel: funnelView(rollout, intervals) })
  expect(page).not.toContain("<img>")
  expect(page.replaceAll(/<[^>]*>/g, "")).toMatch(
    /POST \/&lt;img> ✕ Lost.*Canary0\.0%0 visitorsBaseline40\.0%80 visitors/,
  )
  expect(page).toContain('value="POST /&lt;img> visitors"')
})

it("has no funnel without visitors", () => {
  expect(pages.render("rollout", props)).not.toContain("Visitor funnel")
})
