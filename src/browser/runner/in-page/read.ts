import type { Box } from "../../../core/exploration/run.ts"
import { pageState } from "./activity.ts"
import { allElements, captionOf, describe, isVisible, markersIn, tidy } from "./describe.ts"
import { readForms } from "./forms.ts"
import type { PageContent } from "./types.ts"

export function readPage(): PageContent {
  const state = pageState()
  state.elements = []
  state.entries.clear()
  const elements = allElements()
  const anchors = elements.filter(isLink).slice(0, 300)
  const buttons = elements.filter((element) => !isLink(element) && isButton(element)).slice(0, 300)
  const forms = readForms(elements, buttons)
  const shadowText = elements.flatMap(({ shadowRoot }) =>
    [...(shadowRoot?.children ?? [])].filter(isVisible).map((child) => (child as HTMLElement).innerText),
  )
  const text = [document.body?.innerText ?? document.documentElement.textContent, ...shadowText].join("\n")
  const values = forms.flatMap(({ fields }) => fields.map(({ value }) => value))
  return {
    url: location.href,
    title: tidy(document.title, 200),
    text: text
      .split("\n")
      .map((line) => tidy(line.replaceAll("\t", " · "), 300))
      .filter((line) => /[^\s·]/.test(line))
      .slice(0, 500),
    markers: markersIn([document.documentElement.outerHTML, text, ...values].join(" ")),
    boxes: readBoxes(elements),
    links: anchors.map((link) => describe(link, captionOf(link), addressOf(link))),
    buttons: buttons.map((button) => describe(button, captionOf(button), addressOf(button))),
    forms,
    changes: state.changes,
  }
}

export function addressOf(element: HTMLElement): string {
  const address = element.getAttribute("href") ?? (element as HTMLButtonElement).form?.getAttribute("action")
  return address && !/^(#(?![/!])|javascript:)/.test(address)
    ? (URL.parse(address, document.baseURI)?.href ?? "")
    : ""
}

/** A link to which a script gives another meaning counts as a button. */
export function isLink(element: HTMLElement): boolean {
  if (!element.matches("a[href]") || addressOf(element) === "") return false
  const isScripted = element
    .getAttributeNames()
    .some((name) => /method|confirm|remote|^hx-|onclick/.test(name))
  return !isScripted && !/modal|popup|ajax/i.test(element.getAttribute("class") ?? "")
}

export function isButton(element: HTMLElement): boolean {
  if (element.matches("html, body, label, select, textarea, option, :disabled") || !isVisible(element))
    return false
  if (element.matches("input")) return element.matches("[type=submit], [type=button], [type=image]")
  if (
    element.matches(
      "a, button, summary, [onclick], [role=button], [role=tab], [role=menuitem], [role=option]",
    )
  )
    return true
  if (element.parentElement?.closest("a, button, label, summary")) return false
  const isPointer = (one: Element | null): boolean =>
    one !== null && getComputedStyle(one).cursor === "pointer"
  if (isPointer(element)) return !isPointer(element.parentElement)
  // A large element listens on behalf of its children.
  return pageState().clickable.has(element) && element.querySelectorAll("*").length < 6
}

export function readBoxes(elements: readonly HTMLElement[]): Box[] {
  return elements
    .filter((element) => element.matches("h1, h2, h3, a, button, input, select, textarea, img, th"))
    .filter(isVisible)
    .slice(0, 120)
    .map((element) => {
      const { x, y, width, height } = element.getBoundingClientRect()
      const { color, backgroundColor, fontSize, fontWeight } = getComputedStyle(element)
      const name = element.getAttribute("name") ?? element.getAttribute("alt") ?? captionOf(element)
      return {
        name: `${element.localName} ${tidy(name, 40)}`,
        bounds: [x + scrollX, y + scrollY, width, height].map(Math.round),
        style: `${color} on ${backgroundColor}, ${fontSize}, weight ${fontWeight}`,
      }
    })
}

/** The beginning of a file that the browser would save instead of showing it; empty unless it is text. */
export async function readDownload(url: string): Promise<string> {
  const text = (await (await fetch(url, { signal: AbortSignal.timeout(10_000) })).text()).slice(0, 50_000)
  return text.includes("\0") ? "" : text
}
