import { setTimeout as sleep } from "node:timers/promises"
import type { Browser } from "playwright-core"
import type {
  Action,
  Control,
  FieldValue,
  Plan,
  Run,
  Step,
  StepResult,
  Submission,
  Visitor,
} from "../../../core/exploration/run.ts"
import { markersIn } from "../in-page/describe.ts"
import type { Site } from "../protocol.ts"
import { type Match, matchControl, matchFields, matchForm } from "./match.ts"
import { pathOf, shapeOf } from "./site.ts"
import { Tab } from "./tab.ts"
import type { Network } from "./traffic.ts"
import { entriesFor } from "./values.ts"
import { controlsIn, type Field, type Form, type Located, type View, wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"

/** The way in which an action was carried out. */
type Done = Partial<Pick<StepResult, "entered" | "needsOtherInput" | "data">> & {
  readonly outcome: StepResult["outcome"]
}

/** The longest timers that are waited for: after a page load, after an input, and in a patient run. */
const [loadTimerMs, inputTimerMs, patientTimerMs] = [100, 500, 1_500]
/** A sign-in may show a message before it redirects. */
const redirectTimerMs = 3_000

/** Carries out steps and observes them, for a recording and a replay alike. */
export class Journey {
  readonly steps: Step[] = []
  readonly observations: StepResult[] = []
  /** The page after each step that was carried out. */
  readonly views: (View | undefined)[] = []
  readonly network: Network
  readonly #browser: Browser
  readonly #site: Site
  readonly #known: ReadonlySet<string>
  readonly #isPatient: boolean
  readonly #deadline: number
  readonly #controls = new Set<string>()
  readonly #tabs = new Map<Visitor, { readonly tab: Tab; view: View }>()
  #signInForm: string | undefined

  /** `plan`: the recording that is repeated, if any. */
  constructor(browser: Browser, site: Site, plan?: Plan, isPatient = false) {
    this.#browser = browser
    this.#site = site
    this.#known = new Set(plan?.controls)
    this.#isPatient = isPatient
    this.#deadline = performance.now() + site.timeLimitMs
    this.network = {
      responsive: new Set(plan?.endpoints),
      streams: new Set(plan?.streams),
      blockedHosts: new Set(),
    }
  }

  get isOutOfTime(): boolean {
    return performance.now() > this.#deadline
  }

  get run(): Run {
    const { observations, network } = this
    return {
      observations,
      controls: [...this.#controls],
      blockedHosts: [...network.blockedHosts].slice(0, 20),
    }
  }

  /** The page that a visitor is looking at. */
  viewOf(visitor: Visitor): View | undefined {
    return this.#tabs.get(visitor)?.view
  }

  /** The control on the visitor's page that a press or a submission is about. */
  locate({ visitor, action }: Step): Match<Located> | undefined {
    const view = this.viewOf(visitor)
    if (view && action.kind === "submit")
      return matchForm(action.form, action.fields, view.forms, this.#known)
    if (!view || action.kind !== "press") return undefined
    const submitters = view.forms.filter(({ buttons }) => buttons[0]?.label === action.button.label)
    return (
      matchControl(
        action.button,
        [...view.buttons, ...(this.#known.size > 0 ? view.links : [])],
        this.#known,
      ) ??
      submitters.flatMap((form) =>
        form.buttons
          .slice(0, 1)
          .map((button) => ({ found: { ...button, control: action.button }, isSame: false })),
      )[0]
    )
  }

  async perform(step: Step): Promise<StepResult> {
    const { visitor, action } = step
    const { tab, view: before } = await this.#sessionOf(visitor)
    await tab.traffic.take()
    const done = await this.#act(tab, before, step)
    if (done.outcome === "missing") return this.skip(step, "missing")
    let view = await this.#rest(
      visitor,
      action.kind === "press" || action.kind === "submit" ? inputTimerMs : loadTimerMs,
    )
    const showsForm = (key: string | undefined): boolean =>
      view.forms.some(({ control }) => control.key === key)
    if (action.kind === "submit" && action.purpose !== "data" && view.url === before.url)
      view = await this.#rest(visitor, redirectTimerMs)
    const { hasOtherEffect, data, ...activity } = await tab.traffic.take()
    const allData = [...data, ...(done.data ?? [])]
    // The response to a submission may repeat a value that was never stored.
    const reads = allData.filter((line) => action.kind !== "submit" || line.startsWith("GET "))
    return this.#add(step, view, {
      entered: [],
      ...done,
      needsOtherInput:
        done.needsOtherInput || (activity.requests.length === 0 && this.#offersMore(before, view)),
      ...activity,
      ...contentOf(this.#site, view),
      data: allData,
      markers: [...new Set([...view.markers, ...markersIn(reads.join(" "))])],
      hasEffect:
        hasOtherEffect ||
        activity.requests.length > 0 ||
        view.url !== before.url ||
        view.changes !== before.changes,
      isSignedOut: showsForm(this.#signInForm),
    })
  }

  /** Records a step that was not carried out. */
  skip(step: Step, outcome: "missing" | "omitted"): StepResult {
    const { path = "", page = "" } = this.viewOf(step.visitor) ?? {}
    const flags = { isFresh: false, hasEffect: false, isSignedOut: false, needsOtherInput: false }
    const lists = {
      requests: [],
      problems: [],
      text: [],
      links: [],
      data: [],
      fields: [],
      boxes: [],
      markers: [],
    }
    return this.#add(step, undefined, { outcome, path, page, title: "", entered: [], ...flags, ...lists })
  }

  /** Opens an address or presses a control of the present page, without a step. Without either, it looks again. */
  async detour(visitor: Visitor, to?: string | Located): Promise<View> {
    const { tab } = await this.#sessionOf(visitor)
    if (to === undefined) await sleep(inputTimerMs)
    else await (typeof to === "string" ? tab.load(to) : tab.call("press", to.handle))
    return this.#rest(visitor, inputTimerMs)
  }

  async screenshot(visitor: Visitor, path: string, highlighted: readonly string[]): Promise<void> {
    const session = await this.#sessionOf(visitor)
    await session.tab.screenshot(path, highlighted)
  }

  /** Whether a form or a button has appeared that the recording does not know, such as a confirmation. */
  #offersMore(before: View, after: View): boolean {
    const earlier = new Set(controlsIn(before).map(({ control }) => control.key))
    const isNew = ({ control: { key } }: Located): boolean => !this.#known.has(key) && !earlier.has(key)
    return this.#known.size > 0 && [...after.forms, ...after.buttons].some(isNew)
  }

  #add(step: Step, view: View | undefined, observation: StepResult): StepResult {
    this.steps.push(step)
    this.views.push(view)
    this.observations.push(observation)
    return observation
  }

  /** Only the first user comes back to a tab, and each open one costs memory. */
  async #sessionOf(visitor: Visitor): Promise<{ readonly tab: Tab; view: View }> {
    const open = this.#tabs.get(visitor)
    if (open) return open
    for (const [other, { tab }] of this.#tabs)
      if (other !== "first" && this.#tabs.delete(other)) await tab.close()
    const tab = await Tab.open(this.#browser, this.#site, this.network)
    const session = { tab, view: await tab.read() }
    this.#tabs.set(visitor, session)
    return session
  }

  async #rest(visitor: Visitor, longestTimer: number): Promise<View> {
    const session = await this.#sessionOf(visitor)
    if (this.#isPatient) await sleep(100)
    await session.tab.settle(Math.max(longestTimer, this.#isPatient ? patientTimerMs : 0))
    session.view = await session.tab.read()
    for (const { control } of controlsIn(session.view)) this.#controls.add(control.key)
    return session.view
  }

  async #act(tab: Tab, view: View, step: Step): Promise<Done> {
    const { action } = step
    if (action.kind === "follow") return this.#follow(tab, view, action)
    if (action.kind === "open" || action.kind === "return") {
      const url = action.kind === "open" ? this.#site.url + action.path : this.views[action.step]?.url
      return url?.startsWith("http") ? { outcome: "done", data: await tab.load(url) } : { outcome: "missing" }
    }
    const match = this.locate(step)
    if (!match) return { outcome: "missing" }
    const outcome = match.isSame ? "done" : "substituted"
    if (action.kind === "submit")
      return { outcome, ...(await this.#submit(tab, match.found as Form, step.visitor, action)) }
    await tab.call("press", match.found.handle)
    return { outcome }
  }

  /** A link on the present page is clicked, because a single-page application then takes another way. */
  async #follow(tab: Tab, view: View, { step, link }: Extract<Action, { kind: "follow" }>): Promise<Done> {
    const isMoved = ({ control }: Located): boolean => control.key === link.key
    const match =
      matchControl(link, this.views[step]?.links ?? [], this.#known) ??
      matchControl(
        link,
        this.views.flatMap((other) => other?.links.filter(isMoved) ?? []),
        this.#known,
      )
    if (!match) return { outcome: "missing" }
    const { url } = match.found
    const outcome = match.isSame ? "done" : "substituted"
    const present = view.links.find((one) => one.url === url && one.isVisible)
    if (!present || hints.file.test(url)) return { outcome, data: await tab.load(url) }
    await tab.call("press", present.handle)
    return { outcome }
  }

  async #submit(tab: Tab, form: Form, visitor: Visitor, action: Submission): Promise<Omit<Done, "outcome">> {
    const { purpose, attempt } = action
    const indexes = matchFields(action.fields, form.fields)
    const stored = this.observations.flatMap(({ entered }) => entered.flatMap(({ marker }) => marker ?? []))
    const searchTerm = stored[0] ?? "a"
    const entries = entriesFor(form, indexes, {
      site: this.#site,
      visitor,
      step: this.steps.length,
      purpose,
      attempt,
      searchTerm,
    })
    const held = await tab.call(
      "fill",
      entries.map(({ field, values }) => [field.handle, values] as const),
    )
    if (purpose === "sign-in") this.#signInForm = form.control.key
    // The button may be disabled until the form is valid, and a choice may already have sent the form.
    await tab.settle(loadTimerMs)
    const filled = (await tab.read()).forms.find(({ control }) => control.place === form.control.place)
    const isWanted = (button: Pick<Control, "label" | "name" | "classes">): boolean =>
      hints.signUp.test(wordsOf({ ...form.control, ...button, address: "" })) === (purpose === "sign-up")
    const button = (purpose === "data" ? undefined : filled?.buttons.find(isWanted)) ?? filled?.buttons[0]
    const input = filled?.fields.findLast(({ type }) => /text$|email|search|url|password/.test(type))
    if (button) await tab.call("press", button.handle)
    else if (input) await tab.call("focusOn", input.handle).then(() => tab.pressEnter())
    return {
      needsOtherInput: form.fields.length !== action.fields.length || indexes.includes(undefined),
      entered: entries.map(({ field, marker }, at) => {
        const value = held?.[at] ?? ""
        return {
          ...fieldValueOf(form, { ...field, value }),
          ...(value.toLowerCase().includes(marker) && { marker }),
        }
      }),
    }
  }
}

const fieldValueOf = (form: Form, { control, label, name, type, value }: Field): FieldValue => ({
  form: form.control.key,
  name: `${type} ${control.key}`,
  label: label || name || type,
  value,
  ...((type === "select" || type === "radio") && { isChoice: true }),
})

function contentOf(site: Site, view: View) {
  const { path, page, title, text, boxes } = view
  const links = [...view.links, ...view.otherLinks].filter(({ isVisible }) => isVisible)
  return {
    path: path.slice(0, 300),
    page,
    title,
    text,
    boxes,
    links: links.map(({ label, url }) => `${label} → ${shapeOf(pathOf(site, url))}`),
    fields: view.forms.flatMap((form) =>
      form.fields.filter(({ type }) => type !== "password").map((field) => fieldValueOf(form, field)),
    ),
  }
}
