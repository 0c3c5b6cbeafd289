import type { Control, StepResult } from "../../../core/exploration/run.ts"
import type { Route } from "./frontier.ts"
import type { Journey } from "./journey.ts"
import { type Form, isText, type Located, passwordsIn, type View, wordsOf } from "./view.ts"
import { hints } from "./vocabulary.ts"
import type { Walker } from "./walker.ts"

type Purpose = "sign-up" | "sign-in"
type Entrance = { readonly form: Control; readonly route: Route }

const maxSearchSteps = 5

/** Finds and uses the forms for signing up and in. */
export class Accounts {
  /** Whether any form with a password was tried. */
  wasTried = false
  /** The steps at which the first user was refused for the last time. */
  readonly refusals: number[] = []
  readonly #journey: Journey
  readonly #entrances = new Map<Purpose, Entrance>()

  constructor(journey: Journey) {
    this.#journey = journey
  }

  /** Signs up unless the account exists, and signs in unless the application has done that. */
  async enter(walker: Walker, hasAccount: boolean): Promise<boolean> {
    await this.#search(walker, hasAccount ? "sign-in" : "sign-up")
    const isSignedUp = !hasAccount && (await this.#use(walker, "sign-up")) === "accepted"
    if (!hasAccount && !isSignedUp) return false
    if (walker.view) this.#notice(walker, walker.view)
    const signIn = await this.#use(walker, "sign-in")
    const asksForPassword = walker.view?.forms.some((form) => passwordsIn(form).length === 1)
    return signIn === "accepted" || (signIn === "absent" && isSignedUp && !asksForPassword)
  }

  async signIn(walker: Walker): Promise<boolean> {
    await this.#search(walker, "sign-in")
    return (await this.#use(walker, "sign-in")) === "accepted"
  }

  has(purpose: Purpose): boolean {
    return this.#entrances.has(purpose)
  }

  isEntrance({ key }: Control): boolean {
    return [...this.#entrances.values()].some(({ form }) => form.key === key)
  }

  /** Whether the page asks the visitor to sign in. */
  asksToSignIn(view: View | undefined): boolean {
    const key = this.#entrances.get("sign-in")?.form.key
    return view?.forms.some(({ control }) => control.key === key) ?? false
  }

  /** Follows the links and buttons that sound like the way in. Sign-up is often offered only beside the sign-in. */
  async #search(walker: Walker, purpose: Purpose): Promise<void> {
    const tried = new Set<string>()
    const links = new Map<string, readonly [Located, number]>()
    for (let steps = 0; walker.view; steps++) {
      const { view } = walker
      this.#notice(walker, view)
      if (this.has(purpose) || steps === maxSearchSteps) return
      const step = this.#journey.lastStepOf(walker.visitor)
      for (const link of view.links) links.set(link.control.key, [link, step])
      const candidates = [...links.values(), ...view.buttons.map((button) => [button, step] as const)]
      const patterns = purpose === "sign-up" ? [hints.signUp, hints.signIn] : [hints.signIn]
      const [next] = patterns.flatMap((pattern) =>
        candidates.filter(([{ control }]) => !tried.has(control.key) && pattern.test(wordsOf(control))),
      )
      if (!next) return
      const [{ control }, seenAt] = next
      tried.add(control.key)
      await walker.step(
        control.kind === "link"
          ? { kind: "follow", step: seenAt, link: control }
          : { kind: "press", button: control },
      )
    }
  }

  #notice(walker: Walker, view: View): void {
    for (const form of view.forms)
      for (const purpose of purposesOf(form, view))
        if (!this.has(purpose)) this.#entrances.set(purpose, { form: form.control, route: walker.route })
  }

  /** `absent`: the form is not offered, as to a visitor who is signed in. */
  async #use(walker: Walker, purpose: Purpose): Promise<"accepted" | "refused" | "absent"> {
    const entrance = this.#entrances.get(purpose)
    if (!entrance) return "absent"
    for (const attempt of [0, 1] as const) {
      const form = await walker.reachForm(entrance.form, entrance.route)
      if (!form) return attempt === 0 ? "absent" : "refused"
      this.wasTried = true
      const page = walker.view?.page
      const result = await walker.submit(form, purpose, attempt)
      // One form may serve for both, and stay after a sign-up.
      const isShared = purpose === "sign-up" && form.control.key === this.#entrances.get("sign-in")?.form.key
      const hasLeft = !walker.shows(form.control) || (purpose === "sign-up" && result.page !== page)
      if (!hasFailed(result) && (hasLeft || isShared)) return "accepted"
    }
    if (walker.visitor === "first") this.refusals.push(this.#journey.steps.length - 1)
    return "refused"
  }
}

/** Whether a submission could not be sent, or was refused with an error. */
export const hasFailed = ({ outcome, requests }: StepResult): boolean =>
  outcome === "missing" ||
  requests.some(({ endpoint, status }) => !endpoint.startsWith("GET ") && (status === 0 || status >= 400))

/** A password may also protect a note, or belong to a mail server's settings. */
export function isAboutAccount(form: Form, view: View): boolean {
  const [passwords, texts] = [passwordsIn(form), form.fields.filter(isText)]
  if (passwords.length !== 1) return passwords.length > 1
  const words = `${view.page} ${view.title} ${form.control.address} ${form.label}`.toLowerCase()
  if (hints.signIn.test(words) || hints.signUp.test(words)) return true
  const asksForMore = form.fields.some(({ type }) =>
    ["textarea", "editor", "file", "number", "url"].includes(type),
  )
  const namesUser = texts.some(({ control }) => hints.account.test(wordsOf(control)))
  return !asksForMore && !hints.connection.test(form.control.name) && (texts.length <= 1 || namesUser)
}

function purposesOf(form: Form, view: View): readonly Purpose[] {
  const passwords = passwordsIn(form)
  const texts = form.fields.filter(isText)
  if (!isAboutAccount(form, view)) return []
  if (passwords.length > 1) return texts.length > 0 ? ["sign-up"] : []
  const offers = form.buttons.map((button) =>
    hints.signUp.test(wordsOf({ ...form.control, ...button, address: "" })),
  )
  const words = `${view.page} ${form.control.address}`.toLowerCase()
  // The address of a sign-in page may mention the sign-up, as in /login?registered.
  const soundsLikeSignUp = (hints.signUp.test(words) || texts.length > 1) && !hints.signIn.test(words)
  if (soundsLikeSignUp || offers[0] || passwords[0]?.autocomplete.includes("new-password")) return ["sign-up"]
  return offers.includes(true) ? ["sign-up", "sign-in"] : ["sign-in"]
}
