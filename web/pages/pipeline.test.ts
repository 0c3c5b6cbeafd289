import { expect, it } from "vitest"
import { atGate } from "../../src/testing/core-scenarios.ts"
import { pageProps } from "../../test/support/page-props.ts"
import { pages } from "../pages.tsx"

const { world } = atGate()
const props = pageProps(world.state, world.now)
const view = props.app

const stagesIn = (html: string): readonly string[] => {
  const [, list = ""] = /<ol [^>]*"Pipeline of papi">(.*?)<\/ol>/.exec(html) ?? []
  return list.split("<li").slice(1)
}

it("appears on the application's page and in the list, with each state as icon and word", () => {
  for (const html of [pages.render("app", props), pages.render("apps", props)]) {
    const stages = stagesIn(html)
    expect(stages).toHaveLength(view.regions.length)
    for (const stage of stages) expect(stage).toMatch(/<span aria-hidden="true">.<\/span> \w+/)
    const gate = stages[view.regions.findIndex(({ name }) => name === "prod3")]
    expect(gate).toMatch(/needs a decision/i)
  }
  expect(pages.render("app", props)).toMatch(/Waiting for an operator.s approval/)
})

it("becomes a list of rows where there are many regions", () => {
  const [stage] = view.pipeline
  const shown = (count: number) =>
    pages.render("app", { ...props, app: { ...view, pipeline: Array(count).fill(stage) } })
  expect(shown(8)).toContain('<ol class="pipeline boxes"')
  expect(shown(9)).toContain('<ol class="pipeline list"')
})
