import type { Browser } from "playwright-core"
import type { Plan, Replay, Step } from "../../../core/exploration/run.ts"
import type { ReplayRequest } from "../protocol.ts"
import { Journey } from "./journey.ts"
import { matchForm } from "./match.ts"
import { changedLinks } from "./survey.ts"
import { type Located, wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"

const [maxSearches, maxDetours] = [8, 4]

/** Repeats the steps of a recording. */
export async function replay(browser: Browser, request: ReplayRequest): Promise<Replay> {
  const { site, plan, omitted, screenshots, isPatient } = request
  const journey = new Journey(browser, site, plan, isPatient)
  const known = new Set(plan.controls)
  let searches = 0
  let chosen: readonly Step[] = []
  const stepAt = (planned: Step, index: number): Step =>
    (planned.action.kind === "spare" && request.fillsSpareSteps && chosen[index - plan.survey.at]) || planned
  for (const [index, planned] of plan.steps.entries()) {
    if (journey.isOutOfTime) break
    if (index === plan.survey.at) chosen = await visitsToChangedPages(journey, plan)
    const step = stepAt(planned, index)
    if (omitted.includes(index) || step.action.kind === "spare") {
      // A form counts as lost only if every run of the previous release has it.
      const lacksForm = step.action.kind === "submit" && !journey.locate(step)
      journey.skip(step, lacksForm ? "missing" : "omitted")
      continue
    }
    const needsControl = step.action.kind === "press" || step.action.kind === "submit"
    if (needsControl && !journey.locate(step)?.isSame) await journey.detour(step.visitor)
    if (needsControl && !journey.locate(step) && searches++ < maxSearches)
      await findAnotherWay(journey, step, known)
    await journey.perform(
      step,
      request.searches.filter((search) => search.step === index),
      screenshots[index],
    )
  }
  const isOutOfTime = journey.steps.length < plan.steps.length
  return { run: { ...journey.run, isOutOfTime }, steps: plan.steps.map(stepAt) }
}

/** Every run makes these requests, because a link may change data. */
async function visitsToChangedPages(journey: Journey, { survey }: Plan): Promise<readonly Step[]> {
  const outlines: (readonly number[] | undefined)[] = []
  for (const { step, link } of survey.links)
    if (!journey.isOutOfTime) outlines.push(await journey.outlineOf(step, link))
  return changedLinks(survey.links, outlines).map(({ step, link }) => ({
    visitor: "first",
    action: { kind: "follow", step, link },
    inspection: { menus: [], changesPage: false },
  }))
}

/** Looks for a control that has moved: on the pages seen so far, and behind the buttons and links that are new. */
async function findAnotherWay(journey: Journey, step: Step, known: ReadonlySet<string>): Promise<void> {
  const { visitor, action } = step
  const start = journey.viewOf(visitor)
  if (!start) return
  const isNew = ({ control }: Located): boolean =>
    !known.has(control.key) && !hints.destroy.test(wordsOf(control)) && !hints.signOut.test(wordsOf(control))
  for (const { control } of start.buttons.filter(isNew).slice(0, maxDetours)) {
    const view =
      journey.viewOf(visitor)?.url === start.url
        ? journey.viewOf(visitor)
        : await journey.detour(visitor, start.url)
    const button = view?.buttons.find((one) => one.control.key === control.key)
    if (button) await journey.detour(visitor, button)
    if (journey.locate(step)) return
  }
  const views = [start, ...journey.views.flatMap((view) => view ?? []).reverse()]
  const addresses =
    action.kind === "submit"
      ? [
          ...views.filter(({ forms }) => matchForm(action.form, action.fields, forms, known)).slice(0, 1),
          ...views.flatMap(({ links }) => links.filter(isNew)),
        ]
      : []
  for (const url of [...new Set(addresses.map(({ url }) => url))].slice(0, maxDetours)) {
    await journey.detour(visitor, url)
    if (journey.locate(step)) return
  }
  if (journey.viewOf(visitor)?.url !== start.url) await journey.detour(visitor, start.url)
}
