import type { Browser } from "playwright-core"
import type { Run, Step } from "../../../core/exploration/run.ts"
import type { ReplayRequest } from "../protocol.ts"
import { Journey } from "./journey.ts"
import { matchForm } from "./match.ts"
import { type Located, wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"

const [maxSearches, maxDetours] = [8, 4]

/** Repeats the steps of a recording. */
export async function replay(browser: Browser, request: ReplayRequest): Promise<Run> {
  const { site, plan, omitted, screenshots, isPatient } = request
  const journey = new Journey(browser, site, plan, isPatient)
  const known = new Set(plan.controls)
  let searches = 0
  for (const [index, step] of plan.steps.entries()) {
    if (journey.isOutOfTime) break
    if (omitted.includes(index)) {
      journey.skip(step, "omitted")
      continue
    }
    const needsControl = step.action.kind === "press" || step.action.kind === "submit"
    if (needsControl && !journey.locate(step)?.isSame) await journey.detour(step.visitor)
    if (needsControl && !journey.locate(step) && searches++ < maxSearches)
      await findAnotherWay(journey, step, known)
    await journey.perform(step)
    const highlighted = screenshots[index]
    if (highlighted) await journey.screenshot(step.visitor, `${index}.jpg`, highlighted)
  }
  return journey.run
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
