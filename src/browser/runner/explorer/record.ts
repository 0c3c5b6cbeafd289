import type { Browser } from "playwright-core"
import type { Attempt, Plan, Recording, StepResult, SurveyedLink } from "../../../core/exploration/run.ts"
import type { RecordRequest } from "../protocol.ts"
import { Accounts, hasFailed, isAboutAccount } from "./accounts.ts"
import type { Task } from "./frontier.ts"
import { Journey } from "./journey.ts"
import { type Form, isText, kindOf, wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"
import { Walker } from "./walker.ts"

/** The share of the steps and of the time at which each part of an exploration ends. */
const ends = { use: 0.7, survey: 0.76, reread: 0.84, second: 0.9, anonymous: 0.95 }
const [maxSignIns, maxVisitedPages] = [4, 7]
/** Links that are only requested, for each step of an exploration. */
const surveyedLinksPerStep = 0.6
/** How many further entries the first kinds get. Different numbers show when a page counts the wrong kind. */
const furtherEntries: readonly number[] = [2, 1, 1]

/** Explores a release that nothing is known about, and records the steps for other runs. */
export function record(browser: Browser, request: RecordRequest): Promise<Recording> {
  return new Recorder(browser, request).record()
}

class Recorder {
  readonly #request: RecordRequest
  readonly #journey: Journey
  readonly #accounts: Accounts
  readonly #first: Walker
  readonly #startedAt = performance.now()
  readonly #refusedForms: number[] = []
  /** The steps that first reached each page, nearest to the start first. */
  readonly #pages = new Map<string, { readonly step: number; readonly depth: number }>()
  /** By the first fields of a form: the attempt that it accepted, with which its variants begin. */
  readonly #acceptedAttempts = new Map<string, number>()
  /** By the key of a form: the repeats that were left when its route ended, as an "Add your first entry" button does. */
  readonly #pendingRepeats = new Map<string, number>()
  #submittedForms = 0
  #createdKinds = 0
  #signIns = 0
  #isSignedIn = false
  #isOutOfTime = false

  constructor(browser: Browser, request: RecordRequest) {
    this.#request = request
    this.#journey = new Journey(browser, request.site)
    this.#accounts = new Accounts(this.#journey)
    this.#first = new Walker(this.#journey, "first")
  }

  async record(): Promise<Recording> {
    await this.#begin()
    await this.#work(ends.use, false)
    const survey = await this.#survey()
    await this.#reread()
    await this.#visitAsOthers()
    await this.#work(1, true)
    const { steps, run, network } = this.#journey
    const endpoints = new Set(
      run.observations.flatMap(({ requests }) => requests.map(({ endpoint }) => endpoint)),
    )
    return {
      plan: {
        steps,
        controls: run.controls,
        endpoints: [...endpoints],
        streams: [...network.streams],
        survey,
      },
      run: { ...run, isOutOfTime: this.#isOutOfTime },
      untried: this.#first.frontier.untried
        .filter(({ control }) => !this.#accounts.isEntrance(control))
        .map(({ control: { kind, key, label, name, address }, step }) => ({
          ...{ kind, key, label: label || name },
          page: kind === "link" ? address : (run.observations[step]?.page ?? ""),
        })),
      signIn: this.#isSignedIn
        ? "succeeded"
        : this.#accounts.wasTried || this.#accounts.has("sign-in")
          ? "failed"
          : "none",
      submittedForms: this.#submittedForms,
      refusedForms: [...this.#accounts.refusals, ...this.#refusedForms],
    }
  }

  #isBefore(end: number): boolean {
    const { steps, site } = this.#request
    if (this.#journey.steps.length >= end * steps) return false
    const isLate = performance.now() - this.#startedAt >= end * site.timeLimitMs
    this.#isOutOfTime ||= isLate
    return !isLate
  }

  async #begin(): Promise<void> {
    const { paths } = this.#request.site
    for (const path of paths) {
      if (!this.#isSignedIn || path !== "/") await this.#first.step({ kind: "open", path })
      if (!this.#accounts.wasTried) await this.#enter()
      this.#notePage()
    }
    if (this.#isSignedIn) await this.#first.step({ kind: "open", path: "/" })
    this.#notePage()
  }

  async #enter(): Promise<void> {
    this.#isSignedIn = await this.#accounts.enter(this.#first, this.#request.site.account !== undefined)
    this.#first.depth = 0
  }

  #notePage(): void {
    const { view, depth } = this.#first
    const step = this.#journey.lastStepOf("first")
    const observation = this.#journey.observations[step]
    const isAddress =
      observation?.requests.findLast(({ isPage }) => isPage)?.endpoint.startsWith("GET ") ?? true
    if (view?.page.startsWith("/") && isAddress && !this.#pages.has(kindOf(view)))
      this.#pages.set(kindOf(view), { step, depth })
  }

  async #work(end: number, isLast: boolean): Promise<void> {
    const walker = this.#first
    while (this.#isBefore(end)) {
      const task =
        walker.frontier.next(walker.view, isLast) ??
        (isLast ? walker.frontier.next(walker.view, false) : undefined)
      if (!task) return
      const { forms } = walker
      walker.depth = task.depth
      await this.#try(task)
      walker.frontier.tried(task, walker.forms > forms)
      this.#notePage()
      if (isLast && hints.signOut.test(wordsOf(task.control))) return
      await this.#staySignedIn()
    }
  }

  async #staySignedIn(): Promise<void> {
    if (this.#isSignedIn && this.#accounts.asksToSignIn(this.#first.view) && this.#signIns++ < maxSignIns)
      await this.#accounts.signIn(this.#first)
  }

  async #try({ control, step, route }: Task): Promise<void> {
    const walker = this.#first
    if (control.kind === "link") return void (await walker.step({ kind: "follow", step, link: control }))
    if (control.kind === "button") {
      if (await walker.reach(control, route)) await walker.step({ kind: "press", button: control })
      return
    }
    const form = this.#accounts.isEntrance(control) ? undefined : await walker.reachForm(control, route)
    if (!form) return
    // No word has led to this form, as in an application with other names.
    if (!this.#accounts.wasTried && walker.view && isAboutAccount(form, walker.view)) await this.#enter()
    if (!this.#accounts.isEntrance(control)) await this.#fillIn(form)
  }

  /** Tries plainer values until the form accepts them. It then creates further entries, the last with long texts. */
  async #fillIn(first: Form): Promise<void> {
    const walker = this.#first
    const { route } = walker
    const isEditing = Boolean(first.fields.find(isText)?.value)
    let repeats = isEditing ? undefined : this.#pendingRepeats.get(first.control.key)
    const names = first.fields
      .slice(0, 3)
      .map(({ control }) => control.key)
      .join()
    for (let attempt = this.#acceptedAttempts.get(names) ?? 0, form: Form | undefined = first; form; ) {
      const [step, page] = [this.#journey.steps.length, walker.view?.page]
      const result = await walker.submit(form, "data", attempt as Attempt, repeats === 0)
      // Other values may enable the button.
      if (result.outcome === "missing" && result.obstacle !== "disabled")
        return void this.#refusedForms.push(step)
      const hasWritten = result.requests.some(({ endpoint }) => !endpoint.startsWith("GET "))
      const staysFilled = stillHolds(result)
      if (staysFilled || isEditing) walker.frontier.dropEditor(form.control)
      const isFilter = form.isQuery || form.buttons.length === 0 || !form.fields.some(isText)
      if (!hasWritten && (isFilter || result.page !== page)) return
      const markers = result.entered.flatMap(({ marker }) => marker ?? [])
      const isShown = (): boolean =>
        markers.some((marker) => this.#journey.observations.at(-1)?.markers.includes(marker))
      const isEvident = result.isFresh && (isEditing ? staysFilled : isShown() || result.page !== page)
      // Only a new load shows what was stored, and an application may refuse with status 200.
      if (hasWritten && !hasFailed(result) && !isEvident)
        await (staysFilled || isEditing ? walker.walk(route) : walker.step({ kind: "return", step }))
      const isAccepted =
        !hasFailed(result) && (!staysFilled || (hasWritten && (markers.length === 0 || isShown())))
      if (isAccepted) {
        if (repeats === undefined) this.#submittedForms++
        this.#acceptedAttempts.set(names, attempt)
        const hasCreated = !isEditing && !staysFilled && isShown()
        repeats ??= hasCreated ? (furtherEntries[this.#createdKinds++] ?? 0) : 0
        if (repeats-- === 0) return
      } else if (repeats !== undefined) return
      else if (++attempt > 2) return void this.#refusedForms.push(step)
      this.#notePage()
      form = await walker.reachForm(first.control, route)
      if (!form && repeats === undefined) return void this.#refusedForms.push(step)
    }
    this.#pendingRepeats.set(first.control.key, repeats ?? 0)
    walker.frontier.forgetForm(first.control)
  }

  /** Requests the pages that no step was left for. A replay visits those whose responses differ, in the spare steps. */
  async #survey(): Promise<Plan["survey"]> {
    const journey = this.#journey
    const at = journey.steps.length
    const { steps } = this.#request
    const tasks = this.#first.frontier.untried.filter(({ control }) => control.kind === "link")
    // No page shows that a feed is broken, so feeds come first.
    const isFeed = ({ control }: Task): number => Number(/link\d+ $/.test(control.place))
    const links: SurveyedLink[] = []
    for (const { step, control } of tasks
      .sort((a, b) => isFeed(b) - isFeed(a))
      .slice(0, steps * surveyedLinksPerStep))
      if (this.#isBefore(ends.reread))
        links.push({ step, link: control, outline: (await journey.outlineOf(step, control)) ?? [] })
    for (const _ of links.slice(0, Math.max(1, Math.round(steps * (ends.survey - ends.use)) - 1)))
      journey.skip({ visitor: "first", action: { kind: "spare" } }, "omitted")
    // Every run continues from the same page.
    if (links.length > 0) await this.#first.step({ kind: "open", path: "/" })
    await this.#staySignedIn()
    return { at, links }
  }

  /** Lists and totals that were empty at first now show what was written. */
  async #reread(): Promise<void> {
    const { observations } = this.#journey
    const lastWrite = observations.findLastIndex(({ entered }) => entered.length > 0)
    const pages = [...this.#pages.values()]
      .filter(({ step }) => step < lastWrite)
      .sort((a, b) => a.depth - b.depth)
    const isForm = ({ fields, text }: StepResult): boolean => fields.length * 3 > text.length
    for (const { step } of pages.filter(({ step }) => !isForm(observations[step] as StepResult))) {
      if (!this.#isBefore(ends.reread)) return
      await this.#first.step({ kind: "return", step })
    }
  }

  /** Requests the first user's pages as a second user and anonymously, and then signs in again. */
  async #visitAsOthers(): Promise<void> {
    const { observations } = this.#journey
    const latest = new Map(
      observations.flatMap((observation, step) =>
        observation.markers.length > 0 && this.#pages.has(kindOf(observation))
          ? [[kindOf(observation), step] as const]
          : [],
      ),
    )
    const steps = [...latest]
      .sort(([a], [b]) => Number(b.includes(":id")) - Number(a.includes(":id")))
      .slice(0, maxVisitedPages)
      .map(([, step]) => step)
    const visit = async (walker: Walker, end: number): Promise<void> => {
      for (const step of steps) if (this.#isBefore(end)) await walker.step({ kind: "return", step })
    }
    const isSignUpOffered = this.#journey.run.controls.some((key) => hints.signUp.test(key.toLowerCase()))
    if (this.#isSignedIn && (this.#accounts.has("sign-up") || isSignUpOffered)) {
      const second = new Walker(this.#journey, "second")
      if (!this.#accounts.has("sign-up")) await second.step({ kind: "open", path: "/" })
      if (await this.#accounts.enter(second, false)) await visit(second, ends.second)
    }
    await visit(new Walker(this.#journey, "anonymous"), ends.anonymous)
    if (!this.#isSignedIn) return
    const returning = new Walker(this.#journey, "returning")
    if (!this.#accounts.has("sign-in")) await returning.step({ kind: "open", path: "/" })
    const [step] = steps
    if ((await this.#accounts.signIn(returning)) && step !== undefined)
      await returning.step({ kind: "return", step })
  }
}

/** Whether the form is still on the page with something that was entered. */
const stillHolds = ({ entered, fields }: StepResult): boolean =>
  entered.some(
    ({ form, name, value, marker }) =>
      (marker !== undefined || entered.every((one) => one.marker === undefined)) &&
      fields.some((field) => field.form === form && field.name === name && field.value === value),
  )
