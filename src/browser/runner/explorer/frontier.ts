import type { Action, Control } from "../../../core/exploration/run.ts"
import { hasMarker } from "./values.ts"
import {
  controlsIn,
  type Form,
  isText,
  kindOf,
  type Located,
  passwordsIn,
  type View,
  wordsOf,
} from "./view.ts"
import { hints } from "./vocabulary.ts"

/** The way to a state of a page: an address, and the buttons to press there. */
export type Route = readonly Action[]

/** A control that has not been tried. */
export type Task = {
  readonly control: Control
  /** The step at which it was seen. */
  readonly step: number
  readonly route: Route
  readonly depth: number
  /** Controls that look alike and stand together, such as the links of a menu. */
  readonly family: string
  readonly worth: number
  /** It may end the session or destroy data, so it waits until all else is done. */
  readonly isLast: boolean
}

/** About five buttons of one family that have led nowhere, such as the options of a list. */
const maxFatigueOfButtons = 3.9
const minWorthToReturn = 10.5

/** The controls that remain to be tried, and the choice of the next. */
export class Frontier {
  readonly #tasks = new Map<string, Task>()
  readonly #seen = new Set<string>()
  /** By family: how little its members have led to. */
  readonly #fatigue = new Map<string, number>()
  /** The addresses and the kinds of the pages that were visited. */
  readonly #visited = new Set<string>()
  /** By the pattern of their addresses: how many links in a row have led to a known kind of page. */
  readonly #repetitions = new Map<string, number>()
  readonly #paths = new Set<string>()
  #wasPageKnown = false

  /** The forms, and the links that may lead to a new kind of page, the most promising first. */
  get untried(): readonly Task[] {
    return [...this.#tasks.values()]
      .filter((task) => !task.isLast && task.control.kind !== "button" && !this.#isRepetition(task))
      .sort((a, b) => b.worth - b.depth - (a.worth - a.depth))
  }

  /** Adds a page's new controls, and returns how many forms are among them. */
  add(view: View, step: number, route: Route, depth: number): number {
    let forms = 0
    const kind = `${kindOf(view)} ${view.forms.map(({ control }) => control.name)}`
    this.#wasPageKnown = this.#visited.has(kind)
    this.#visited.add(kind).add(view.page)
    this.#paths.add(withoutQuery(view.page))
    for (const found of controlsIn(view)) {
      const { control } = found
      const key = keyOf(found, view)
      const family = `${control.kind} ${control.place.replace(/\d+/g, "")}`
      // A link that sorts or filters has another address after each use.
      const isFilter = control.kind === "link" && control.address.includes("?") && control.label !== ""
      const keys = [key, ...(isFilter ? [`${family} ${withoutQuery(control.address)} ${control.label}`] : [])]
      if (keys.some((one) => this.#seen.has(one))) continue
      for (const one of keys) this.#seen.add(one)
      if (control.kind === "form") forms++
      const words = wordsOf(control.kind === "form" ? { ...control, name: "", classes: "" } : control)
      // A form that asks only for the password confirms something grave.
      const isConfirmation =
        control.kind === "form" &&
        (found as Form).fields.every(({ type }) => type === "password") &&
        passwordsIn(found as Form).length === 1
      const isLast = isConfirmation || hints.destroy.test(words) || hints.signOut.test(words)
      this.#tasks.set(key, { control, step, route, depth, family, worth: worthOf(found, view), isLast })
    }
    return forms
  }

  /** Removes and returns the most promising task. One on the present page saves the steps of its route. */
  next(present: View | undefined, isLast: boolean): Task | undefined {
    const here = new Set(present && controlsIn(present).map(({ control }) => control.key))
    const score = ({ control, worth, depth, family, route }: Task): number =>
      worth +
      (control.kind === "link" && !this.#paths.has(withoutQuery(control.address)) ? 2.5 : 0) -
      depth * 0.6 -
      (this.#fatigue.get(family) ?? 0) -
      (control.kind === "link"
        ? 0
        : !here.has(control.key)
          ? route.length
          : control.kind === "form"
            ? -2
            : -1)
    // Each kind of page is visited once before any twice, except to create or edit something, which leads to more.
    const round = (task: Task): number =>
      this.#isRepetition(task)
        ? 2
        : Number(task.control.kind !== "link" && !here.has(task.control.key) && task.worth < minWorthToReturn)
    const isExhausted = ({ control, family }: Task): boolean =>
      control.kind === "button" && (this.#fatigue.get(family) ?? 0) > maxFatigueOfButtons
    const [entry] = [...this.#tasks]
      .filter(([, task]) => task.isLast === isLast && !isExhausted(task))
      .sort(([, a], [, b]) => round(a) - round(b) || score(b) - score(a))
    if (entry) this.#tasks.delete(entry[0])
    return entry?.[1]
  }

  /** Keeps a form from being taken for the editor of an entry, only because it still holds what was entered. */
  dropEditor({ key }: Control): void {
    this.#seen.add(formKey(key, true))
    this.#tasks.delete(formKey(key, true))
  }

  /** Makes an empty form a task again when another route leads to it. */
  forgetForm({ key }: Control): void {
    this.#seen.delete(formKey(key, false))
  }

  /** Makes the task's family less attractive, so that no long menu takes all the steps. */
  tried({ family, control }: Task, wasFruitful: boolean): void {
    this.#fatigue.set(family, (this.#fatigue.get(family) ?? 0) + (wasFruitful ? 0.5 : 0.8))
    if (control.kind !== "link") return
    const pattern = patternOf(control)
    this.#repetitions.set(pattern, this.#wasPageKnown ? (this.#repetitions.get(pattern) ?? 0) + 1 : 0)
  }

  #isRepetition({ control }: Task): boolean {
    return (
      control.kind === "link" &&
      (this.#visited.has(control.address) || (this.#repetitions.get(patternOf(control)) ?? 0) >= 2)
    )
  }
}

const withoutQuery = (text: string): string => text.replace(/\?\S*/, "")

const formKey = (key: string, isEditor: boolean): string => `${withoutQuery(key)} ${isEditor}`

/** Equal for the links of one menu that differ only in the values of their query, such as the orders of a list. */
const patternOf = ({ address, place }: Control): string =>
  `${address.replace(/=[^&]*/g, "")} ${place.replace(/\d+/g, "")}`

/** A form for an existing entry, and a link between two pages of one kind, each count as another control. */
function keyOf(found: Located, view: View): string {
  const { kind, key, address } = found.control
  if (kind === "button") return withoutQuery(key)
  if (kind === "form") return formKey(key, isEditing(found as Form))
  return address === view.page && found.url !== view.url && view.page.includes(":id") ? `${key} again` : key
}

const isEditing = ({ fields }: Form): boolean =>
  fields.some((field) => isText(field) && hasMarker(field.value))

function worthOf(found: Located, view: View): number {
  const { control, isVisible } = found
  if (control.kind === "form") return worthOfForm(found as Form)
  const words = wordsOf(control)
  const isOwnData = control.entry !== "" || (control.address.includes(":id") && view.markers.length > 0)
  return (
    (control.kind === "link" ? 8 : found.isToggle || hints.menu.test(words) ? 9.5 : 6.5) +
    (hints.create.test(words) ? 4 : hints.edit.test(words) ? 3 : 0) +
    (isOwnData ? 2 : 0) -
    (hints.marginal.test(`${words} ${control.place}`) ? 3 : 0) -
    (hints.dismiss.test(words) ? 4 : 0) -
    (hints.signIn.test(words) || hints.signUp.test(words) ? 4 : 0) -
    (isVisible ? 0 : 1)
  )
}

/** Creating opens up the most. Settings come later, because they may change every page that follows. */
function worthOfForm(form: Form): number {
  const texts = form.fields.filter(isText)
  if (form.isQuery || (form.fields.length === 1 && form.buttons.length === 0)) return 4
  if (isEditing(form)) return 14
  const isEmpty = texts.some(({ value }) => value === "") && texts[0]?.value === ""
  return isEmpty && passwordsIn(form).length < 2 ? 15 : 10
}
