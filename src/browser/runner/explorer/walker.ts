import type {
  Action,
  Attempt,
  Control,
  StepResult,
  Submission,
  Visitor,
} from "../../../core/exploration/run.ts"
import { Frontier, type Route } from "./frontier.ts"
import type { Journey } from "./journey.ts"
import { controlsIn, type Form, type Located, type View } from "./view.ts"

const maxRouteLength = 4

/** Takes new steps as one visitor. It knows the way back to each page, and collects the controls on it. */
export class Walker {
  readonly visitor: Visitor
  readonly frontier = new Frontier()
  /** The way to the present page. */
  route: Route = []
  /** The number of links and buttons between the start and the present page. */
  depth = 0
  /** The forms that it has met so far. */
  forms = 0
  readonly #journey: Journey
  /** By key: the way on which each control of the present page has first appeared. */
  readonly #routes = new Map<string, Route>()

  constructor(journey: Journey, visitor: Visitor) {
    this.#journey = journey
    this.visitor = visitor
  }

  get view(): View | undefined {
    return this.#journey.viewOf(this.visitor)
  }

  async step(action: Action): Promise<StepResult> {
    const [step, url] = [this.#journey.steps.length, this.view?.url]
    const observation = await this.#journey.perform({ visitor: this.visitor, action })
    const view = this.#journey.views[step]
    if (!view) return observation
    // A link may open a dialog instead of a page.
    const used = action.kind === "press" ? action.button : action.kind === "follow" ? action.link : undefined
    const staysOnPage = used && view.url === url && !observation.isFresh
    if (!staysOnPage) this.#routes.clear()
    this.route = staysOnPage
      ? [...(this.#routes.get(used.key) ?? this.route), action].slice(0, maxRouteLength)
      : [{ kind: "return", step }]
    for (const { control, isVisible } of controlsIn(view))
      if (isVisible && !this.#routes.has(control.key)) this.#routes.set(control.key, this.route)
    this.forms += this.frontier.add(view, step, this.route, this.depth + 1)
    return observation
  }

  /** Takes the steps of a route, and stops where one is not possible any more. */
  async walk(route: Route): Promise<void> {
    for (const action of route) {
      if (action.kind === "press" && !this.shows(action.button)) return
      await this.step(action)
    }
  }

  shows({ key }: Control): boolean {
    return this.view !== undefined && controlsIn(this.view).some(({ control }) => control.key === key)
  }

  /** Walks the route, unless the present page has the control and nothing is in its way. Returns whether it is there. */
  async reach(control: Control, route: Route): Promise<boolean> {
    const hasKey = (one: Located): boolean => one.control.key === control.key
    const target = this.view?.buttons.find(hasKey) ?? this.view?.forms.find(hasKey)?.buttons[0]
    const isObstructed =
      route !== this.route && target && (await this.#journey.isObstructed(this.visitor, target))
    if (!this.shows(control) || isObstructed) await this.walk(route)
    return this.shows(control)
  }

  async reachForm(control: Control, route: Route): Promise<Form | undefined> {
    await this.reach(control, route)
    const forms = this.view?.forms.filter((form) => form.control.key === control.key) ?? []
    return forms.find((form) => form.control.place === control.place) ?? forms[0]
  }

  submit(form: Form, purpose: Submission["purpose"], attempt: Attempt, isLong = false): Promise<StepResult> {
    const fields = form.fields.map(({ control }) => control)
    return this.step({ kind: "submit", form: form.control, fields, purpose, attempt, isLong })
  }
}
