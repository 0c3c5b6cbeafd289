import { Browser, type Control, type Network } from "./browser.ts"
import { between, chance, oneOf, weighted } from "./chance.ts"
import { noResponse } from "./send.ts"

/** Whether the team is at work. It is shared by all users. */
export type Presence = {
  isAway: boolean
  /** Some tabs keep polling while the team is away. */
  hasOpenTabs: boolean
  /** The time over which the users return. */
  returnMs: number
}

/** How often users choose a control, by its label. All links to tickets count as one choice. */
const habits: readonly { readonly label: RegExp; readonly weight: number }[] = [
  { label: /^#\d+/, weight: 45 },
  { label: /^Create ticket$/, weight: 300 },
  { label: /^Comment$/, weight: 18 },
  { label: /^Save$/, weight: 10 },
  { label: /^Watch$/, weight: 4 },
  { label: /^Tickets$/, weight: 18 },
  { label: /^Dashboard$/, weight: 12 },
  { label: /^Search/, weight: 8 },
  { label: /^New ticket$/, weight: 4 },
  { label: /^Board$/, weight: 4 },
  { label: /^Reports$/, weight: 2 },
  { label: /^Sign out$/, weight: 1 },
]
const bookmarks = ["/", "/", "/tickets", "/reports"]
const userAgents = [
  "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/141.0.0.0 Safari/537.36",
  "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.6 Safari/605.1.15",
  "Mozilla/5.0 (X11; Linux x86_64; rv:143.0) Gecko/20100101 Firefox/143.0",
] as const
const minute = 60_000

/** One member of the team with one tab, who sends a request about every eight seconds. */
export class TrackerUser {
  readonly #number: number
  readonly #network: Network
  readonly #presence: Presence
  readonly #browser: Browser
  /** The status of the latest response that the user waited for. */
  #status = 200
  #typos = 0

  /** Users with even numbers are in the office, where all have the same address and browser. */
  constructor(number: number, networkAt: (address: string) => Network, presence: Presence) {
    const isInOffice = number % 2 === 0
    const network = networkAt(isInOffice ? "203.0.113.10" : `198.51.100.${number % 250}`)
    this.#number = number
    this.#network = network
    this.#presence = presence
    const send: Network["send"] = async (request) => {
      if (presence.isAway && !this.#hasOpenTab) return noResponse
      const response = await network.send(request)
      if (request.method === "POST" || request.headers["sec-fetch-mode"] === "navigate")
        this.#status = response.status
      return response
    }
    const userAgent = userAgents[isInOffice ? 0 : number % userAgents.length] ?? userAgents[0]
    this.#browser = new Browser(
      { ...network, send },
      { userAgent, cookies: {}, type: (field) => this.#type(field) },
    )
  }

  /** Never returns. */
  async work(): Promise<void> {
    await this.#wait(between(0, 2 * minute))
    await this.#browser.arrive("/")
    for (;;) {
      await this.#wait(chance(0.015) ? between(minute, 4 * minute) : between(2_500, 18_000))
      await this.#act()
    }
  }

  /** The user signs out next, and then enters a wrong password this often. */
  mistype(times: number): void {
    this.#typos = times
  }

  get #hasOpenTab(): boolean {
    return this.#presence.hasOpenTabs && this.#number % 3 !== 2
  }

  async #act(): Promise<void> {
    const controls = this.#browser.controls()
    const labelled = (label: string): Control | undefined =>
      controls.find((control) => control.label === label)
    const required = labelled("Sign in") ?? (this.#typos > 0 ? labelled("Sign out") : undefined)
    const control = required ?? (chance(0.02) ? undefined : choose(controls))
    if (!control) return this.#browser.arrive(oneOf(bookmarks) ?? "/")
    await this.#insistOn(control)
    if (control.label === "Sign out" && this.#typos === 0) await this.#wait(between(0, 2 * minute))
  }

  /** Retries once or twice after a failure, and then continues with something else, immediately or after a break. */
  async #insistOn(first: Control): Promise<void> {
    const browser = this.#browser
    const { url } = browser
    let control: Control | undefined = first
    for (let retries = chance(0.5) ? 1 : 2; control; retries--) {
      const { html } = browser
      this.#status = 200
      await control.use()
      const isSentBack = first.label === "Sign in" && browser.html.includes('type="password"')
      if (this.#status > 0 && this.#status < 400 && !isSentBack) return
      await this.#wait(between(2_000, 9_000))
      // A form that is shown again is corrected in place, and a button does not leave the page.
      const isShownAgain = isSentBack || this.#status === 422 || browser.html === html
      if (!isShownAgain) browser.back()
      if (this.#typos > 0 && isSentBack) retries++
      if (retries === 0 || (first.href && this.#status === 404)) break
      if (!isShownAgain && chance(0.4)) await browser.arrive(url)
      control = browser.controls().find(({ label }) => label === first.label)
    }
    if (first.label !== "Sign in" && chance(0.75)) return
    await this.#wait(between(2 * minute, 6 * minute))
    await browser.arrive("/")
  }

  /** Stays on the page, and then for as long as the team is away. */
  async #wait(ms: number): Promise<void> {
    await this.#browser.wait(ms)
    while (this.#presence.isAway) {
      const pass = (time: number): Promise<void> =>
        this.#hasOpenTab ? this.#browser.wait(time) : this.#network.sleep(time)
      while (this.#presence.isAway) await pass(15_000)
      await pass(between(0, this.#presence.returnMs))
    }
  }

  #type(field: string): string {
    const email = `user${this.#number}@example.com`
    if (field === "email") return email
    if (field === "remember") return this.#number % 3 === 0 ? "on" : ""
    if (field === "status") return oneOf(["open", "in progress", "done"]) ?? ""
    if (field !== "password") return chance(0.05) ? "" : (oneOf(texts) ?? "")
    const isTypo = this.#typos > 0 || chance(0.08)
    this.#typos = Math.max(0, this.#typos - 1)
    return isTypo ? "a typo" : `secret of ${email}`
  }
}

const texts = [
  "Typo",
  "Check the backup job",
  "The import fails for large files",
  "Review the new pricing page",
  "Waiting for a reply",
]

function choose(controls: readonly Control[]): Control | undefined {
  const possible = habits.filter(({ label }) => controls.some((control) => label.test(control.label)))
  const habit = weighted(possible, Math.random())
  return oneOf(controls.filter(({ label }) => habit?.label.test(label)))
}
