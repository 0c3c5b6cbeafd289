import { Browser, type Control, type Network } from "./browser.ts"
import { chance, oneOf, someId } from "./chance.ts"

/** The goals that a visitor had, and whether each was reached. */
export type Goals = { signIn?: boolean; purchase?: boolean }

/** The shares of an audience that leave after one page, want to buy, or come for their account. The rest browse. */
export type Audience = {
  readonly bounce: number
  readonly buy: number
  readonly account: number
  readonly signedIn: number
  readonly landing: () => string
}

export const regulars: Audience = {
  bounce: 0.44,
  buy: 0.125,
  account: 0.08,
  signedIn: 0.15,
  landing: () => {
    const page = oneOf(["", "", "", `products/${someId()}`, `products/${someId()}`, "women", "sale", "blog"])
    return chance(0.08) ? "/" : `/${chance(0.12) ? "de" : "en"}/${page}`
  },
}

export const campaign: Audience = {
  bounce: 0.8,
  buy: 0.02,
  account: 0,
  signedIn: 0,
  landing: () => `/en/sale?utm_source=newsletter&utm_content=${someId()}`,
}

const chrome =
  "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36"
const safari =
  "Mozilla/5.0 (iPhone; CPU iPhone OS 18_1 like Mac OS X) AppleWebKit/605.1.15 Version/18.1 Mobile/15E148 Safari/604.1"
const firefox = "Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:133.0) Gecko/20100101 Firefox/133.0"

/** A buyer uses the first of these labels that the page offers, and otherwise looks for a product. */
const purchaseLabels = [/^(Buy|Pay|Place order)/, /^Continue/, /^Checkout/, /^Add to/]
const maxAttempts = 3

/** One visit to the storefront, from arrival to departure. */
export async function visit(network: Network, audience: Audience): Promise<Goals> {
  const browser = new Browser(network, {
    userAgent: chance(0.55) ? chrome : chance(0.78) ? safari : firefox,
    cookies: chance(audience.signedIn) ? { session: `u${someId()}` } : {},
    type: (field) => (field !== "password" ? "text" : chance(0.12) ? "mistyped" : "correct"),
  })
  await browser.arrive(audience.landing(), chance(0.6) ? "https://search.example/" : undefined)
  const intent = Math.random() - audience.bounce
  if (intent < 0) return {}
  if (intent < audience.buy) {
    const goals = chance(0.25) ? { signIn: await signIn(browser) } : {}
    return goals.signIn === false ? goals : { ...goals, purchase: await buy(browser) }
  }
  if (intent < audience.buy + audience.account) {
    const isSignedIn = await signIn(browser)
    if (isSignedIn && chance(0.7)) await use(browser, find(browser, /^Orders/))
    return { signIn: isSignedIn }
  }
  do
    await use(
      browser,
      chance(0.5) ? someProduct(browser) : oneOf(browser.controls(chance(0.6) ? "nav" : "footer")),
    )
  while (chance(0.4))
  if (chance(0.2)) await use(browser, find(browser, /^Add to/))
  return {}
}

async function signIn(browser: Browser): Promise<boolean> {
  const isDone = (): boolean => browser.html.includes("Your account")
  await use(browser, find(browser, /^(Account|Sign in)/, "nav"))
  for (let attempts = 0; attempts < maxAttempts && !isDone(); attempts++)
    await use(browser, find(browser, /^(Sign in|Continue)/))
  return isDone()
}

async function buy(browser: Browser): Promise<boolean> {
  const uses = new Map<string, number>()
  while (!browser.html.includes("Thank you")) {
    // Nobody buys at a price that they cannot read.
    if (/class="price">(?![$€]\d)/.test(browser.html)) return false
    const step = purchaseLabels.map((label) => find(browser, label)).find(Boolean)
    const next = step ?? someProduct(browser)
    const key = step ? `${step.label} ${browser.url}` : "product"
    const count = uses.get(key) ?? 0
    if (!next || count >= maxAttempts || chance(count > 0 ? 0.3 : 0.03)) return false
    uses.set(key, count + 1)
    await use(browser, next)
  }
  return true
}

const find = (browser: Browser, label: RegExp, within = "main"): Control | undefined =>
  browser.controls(within).find((control) => label.test(control.label))

/** A link to a product, or else to a category. */
const someProduct = (browser: Browser): Control | undefined =>
  oneOf(browser.controls("main").filter(({ href }) => /\d$/.test(href ?? ""))) ?? browser.controls("nav")[0]

async function use(browser: Browser, control: Control | undefined): Promise<void> {
  if (!control) return
  await browser.wait(1_000 - 2_500 * Math.log(1 - Math.random()))
  await control.use()
}
