import { setTimeout as sleep } from "node:timers/promises"
import type { Browser } from "playwright-core"
import type {
  Action,
  Control,
  Plan,
  Run,
  Step,
  StepResult,
  Submission,
  Visitor,
} from "../../../core/exploration/run.ts"
import type { Search } from "../../../core/exploration/screen.ts"
import { markersIn } from "../in-page/describe.ts"
import type { Site } from "../protocol.ts"
import { contentOf, fieldValueOf, revealedBetween } from "./content.ts"
import { click, enter, press } from "./input.ts"
import { type Match, matchControl, matchFields, matchForm } from "./match.ts"
import { Screens, type Visit } from "./screens.ts"
import { Tab } from "./tab.ts"
import type { Network } from "./traffic.ts"
import { entriesFor, hasLongText } from "./values.ts"
import { controlsIn, type Form, kindOf, type Located, type View, wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"

/** The way in which an action was carried out. */
type Done = Partial<Pick<StepResult, "entered" | "needsOtherInput" | "data" | "obstacle">> & {
  readonly outcome: StepResult["outcome"]
}

/** The longest timers that are waited for: after a page load, after an input, and in a patient run. */
const [loadTimerMs, inputTimerMs, patientTimerMs] = [100, 500, 1_500]
/** A sign-in may show a message before it redirects. */
const redirectTimerMs = 3_000
const maxReloads = 3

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
  readonly #screens: Screens
  /** In a recording: the pages and controls that an inspection has seen. */
  readonly #inspected: Set<string> | undefined
  #signInForm: string | undefined

  /** `plan`: the recording that is repeated, if any. */
  constructor(browser: Browser, site: Site, plan?: Plan, isPatient = false) {
    this.#browser = browser
    this.#site = site
    this.#known = new Set(plan?.controls)
    this.#screens = new Screens(site)
    this.#inspected = plan ? undefined : new Set()
    this.#isPatient = isPatient
    this.#deadline = performance.now() + site.timeLimitMs
    this.network = {
      responsive: new Set(plan?.endpoints),
      streams: new Set(plan?.streams),
      blockedHosts: new Set(),
      otherOrigins: new Set(),
    }
  }

  get isOutOfTime(): boolean {
    return performance.now() > this.#deadline
  }

  get run(): Omit<Run, "isOutOfTime"> {
    const { observations, network } = this
    return {
      observations,
      controls: [...this.#controls],
      blockedHosts: [...network.blockedHosts].slice(0, 20),
      otherOrigins: [...network.otherOrigins].slice(0, 20),
      otherWays: this.#screens.found,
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

  /** The last step that the visitor has carried out. */
  lastStepOf(visitor: Visitor): number {
    return this.steps.findLastIndex((step, at) => step.visitor === visitor && this.views[at] !== undefined)
  }

  /** Whether something is in the way of a control of the present page, such as an open dialog. */
  async isObstructed(visitor: Visitor, { handle }: Pick<Located, "handle">): Promise<boolean> {
    const { tab } = await this.#sessionOf(visitor)
    return ![undefined, "disabled"].includes(await tab.call("obstacleTo", handle))
  }

  /** Requests a link as the first user, without a step. Undefined if the link is gone or has no response. */
  async outlineOf(step: number, link: Control): Promise<readonly number[] | undefined> {
    const { tab } = await this.#sessionOf("first")
    const url = this.#matchLink(step, link)?.found.url
    return url === undefined ? undefined : tab.call("readOutline", url)
  }

  /** `highlighted`: the texts to outline in a screenshot, if one is wanted. */
  async perform(
    step: Step,
    searches: readonly Search[] = [],
    highlighted?: readonly string[],
  ): Promise<StepResult> {
    const { visitor, action } = step
    const { tab, view: before } = await this.#sessionOf(visitor)
    await tab.traffic.take()
    const done = await this.#act(tab, before, step)
    const screenshot = async (): Promise<void> =>
      highlighted && tab.screenshot(`${this.steps.length}.jpg`, highlighted)
    if (done.outcome === "missing") {
      await screenshot()
      await this.#rest(visitor, loadTimerMs)
      return this.skip(step, "missing", done)
    }
    // A menu may stay open only under the pointer.
    if (action.kind !== "press") await tab.movePointerAway()
    let view = await this.#rest(
      visitor,
      action.kind === "press" || action.kind === "submit" ? inputTimerMs : loadTimerMs,
    )
    for (let left = maxReloads; left > 0 && action.kind === "open" && tab.traffic.isInterrupted; left--) {
      await tab.traffic.take()
      await this.#act(tab, before, step)
      view = await this.#rest(visitor, loadTimerMs)
    }
    const showsForm = (key: string | undefined): boolean =>
      view.forms.some(({ control }) => control.key === key)
    if (action.kind === "submit" && action.purpose !== "data" && view.url === before.url)
      view = await this.#rest(visitor, redirectTimerMs)
    const { data, ...activity } = await tab.traffic.take()
    const allData = [...data, ...(done.data ?? [])]
    // The response to a submission may repeat a value that was never stored.
    const reads = allData.filter((line) => action.kind !== "submit" || line.startsWith("GET "))
    const staysOnPage = view.url === before.url && !activity.requests.some(({ isPage }) => isPage)
    await screenshot()
    const isReloadable = activity.isFresh && action.kind !== "submit"
    const { inspection, screens = [] } =
      step.inspection || this.#showsSomethingNew(view, staysOnPage)
        ? await this.#inspect(
            visitor,
            { tab, view, isReloadable, menus: step.inspection?.menus, searches },
            staysOnPage,
          )
        : {}
    return this.#add({ inspection, ...step }, view, {
      entered: [],
      screens,
      revealed: staysOnPage ? revealedBetween(before, view) : [],
      ...done,
      needsOtherInput:
        done.needsOtherInput || (activity.requests.length === 0 && this.#offersMore(before, view)),
      ...activity,
      ...contentOf(this.#site, view),
      data: allData,
      markers: [...new Set([...view.markers, ...markersIn(reads.join(" "))])],
      hasEffect:
        activity.hasOtherEffect ||
        activity.requests.length > 0 ||
        view.url !== before.url ||
        view.changes !== before.changes,
      isSignedOut: showsForm(this.#signInForm),
    })
  }

  /** Records a step that was not carried out. */
  skip(step: Step, outcome: "missing" | "omitted", details?: Done): StepResult {
    const { path = "", page = "" } = this.viewOf(step.visitor) ?? {}
    const flags = {
      isFresh: false,
      hasElements: false,
      hasEffect: false,
      hasOtherEffect: false,
      isSignedOut: false,
      needsOtherInput: false,
    }
    const lists = {
      requests: [],
      problems: [],
      text: [],
      links: [],
      data: [],
      fields: [],
      screens: [],
      revealed: [],
      markers: [],
    }
    return this.#add(step, undefined, {
      outcome,
      path,
      page,
      title: "",
      entered: [],
      ...flags,
      ...lists,
      ...details,
    })
  }

  /** Opens an address or presses a control of the present page, without a step. Without either, it looks again. */
  async detour(visitor: Visitor, to?: string | Located): Promise<View> {
    const { tab } = await this.#sessionOf(visitor)
    if (to === undefined) await sleep(inputTimerMs)
    else await (typeof to === "string" ? tab.load(to) : press(tab, to.handle))
    return this.#rest(visitor, inputTimerMs)
  }

  /** `mayHaveMenu`: a style sheet may have opened one, which closes without a change of the document. */
  async #inspect(
    visitor: Visitor,
    visit: Visit,
    mayHaveMenu: boolean,
  ): Promise<Pick<Step, "inspection"> & Pick<StepResult, "screens">> {
    const { tab, view } = visit
    const screens = await this.#screens.inspect(visit)
    const menus = screens.flatMap(({ device, menu }) => (menu ? [{ device, id: menu.id }] : []))
    const left = mayHaveMenu || !(await tab.call("isAsLastRead")) ? await this.#look(visitor) : view
    const isReloaded = menus.some(({ device }) => device === "phone")
    const changesPage =
      isReloaded || revealedBetween(view, left).length + revealedBetween(left, view).length > 0
    return { screens, inspection: { menus, changesPage } }
  }

  /** Whether a recording has reached a new kind of page, a new control, or a page that now has more content. */
  #showsSomethingNew(view: View, staysOnPage: boolean): boolean {
    const inspected = this.#inspected
    if (!inspected || !view.page.startsWith("/") || !view.hasElements) return false
    const kind = `${kindOf(view)} ${view.markers.length > 0} ${view.text.some(hasLongText)}`
    const fresh = controlsIn(view).filter(
      ({ isVisible, control }) => isVisible && !inspected.has(control.key),
    )
    // Nearly every page has a link of its own.
    if (
      inspected.has(kind) &&
      !fresh.some(({ control }) => staysOnPage || control.kind !== "link") &&
      fresh.length < 5
    )
      return false
    for (const feature of [kind, ...fresh.map(({ control }) => control.key)]) inspected.add(feature)
    return true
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
    return this.#look(visitor)
  }

  async #look(visitor: Visitor): Promise<View> {
    const session = await this.#sessionOf(visitor)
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
    return { outcome: (await press(tab, match.found.handle)) === "clicked" ? outcome : "missing" }
  }

  #matchLink(step: number, link: Control): Match<Located> | undefined {
    const isMoved = ({ control }: Located): boolean => control.key === link.key
    return (
      matchControl(link, this.views[step]?.links ?? [], this.#known) ??
      matchControl(
        link,
        this.views.flatMap((other) => other?.links.filter(isMoved) ?? []),
        this.#known,
      )
    )
  }

  /**
   * A link on the present page is clicked, because a single-page application then takes another way. Any other is opened
   * by its address; the inspections show whether a user could click it.
   */
  async #follow(tab: Tab, view: View, { step, link }: Extract<Action, { kind: "follow" }>): Promise<Done> {
    const match = this.#matchLink(step, link)
    if (!match) return { outcome: "missing" }
    const { url } = match.found
    const outcome = match.isSame ? "done" : "substituted"
    const present = view.links.find((one) => one.url === url && one.isVisible)
    const isClicked = present && !hints.file.test(url) && (await click(tab, present.handle)) === "clicked"
    return isClicked ? { outcome } : { outcome, data: await tab.load(url) }
  }

  async #submit(tab: Tab, form: Form, visitor: Visitor, action: Submission): Promise<Partial<Done>> {
    const { purpose, attempt, isLong = false } = action
    const indexes = matchFields(action.fields, form.fields)
    const stored = this.observations.flatMap(({ entered }) => entered.flatMap(({ marker }) => marker ?? []))
    const searchTerm = stored[0] ?? "a"
    const entries = entriesFor(form, indexes, {
      site: this.#site,
      visitor,
      step: this.steps.length,
      purpose,
      attempt,
      isLong,
      searchTerm,
    })
    const held: string[] = []
    for (const entry of entries) held.push(await enter(tab, entry))
    if (purpose === "sign-in") this.#signInForm = form.control.key
    // The button may be disabled until the form is valid, and a choice may already have sent the form.
    await tab.settle(loadTimerMs)
    const filled = (await tab.read()).forms.find(({ control }) => control.place === form.control.place)
    const isWanted = (button: Pick<Control, "label" | "name" | "classes">): boolean =>
      hints.signUp.test(wordsOf({ ...form.control, ...button, address: "" })) === (purpose === "sign-up")
    const button = (purpose === "data" ? undefined : filled?.buttons.find(isWanted)) ?? filled?.buttons[0]
    const input = filled?.fields.findLast(({ type }) => /text$|email|search|url|password/.test(type))
    // A new release may limit the length of a text.
    const needsOtherInput =
      isLong || form.fields.length !== action.fields.length || indexes.includes(undefined)
    const result = button && (await press(tab, button.handle))
    if (result && result !== "clicked")
      return { outcome: "missing", needsOtherInput, obstacle: result === "gone" ? undefined : result }
    if (!button && input) await tab.act(input.handle, (field) => field.press("Enter", { noWaitAfter: true }))
    return {
      needsOtherInput,
      entered: entries.map(({ field, marker }, at) => {
        const value = held[at] ?? ""
        return {
          ...fieldValueOf(form, { ...field, value }),
          ...(value.toLowerCase().includes(marker) && { marker }),
        }
      }),
    }
  }
}
