import { pageState } from "./activity.ts"
import type { PageElement } from "./types.ts"

export function tidy(text: string | null | undefined, length = 80): string {
  return (text ?? "").replace(/\s+/g, " ").trim().slice(0, length)
}

/** Matches the markers of `explorer/values.ts`. */
export function markersIn(text: string): string[] {
  return [...new Set(text.toLowerCase().match(/kwi(?:[b-df-hk-npr-tv][aeiou]){2}[b-df-hk-npr-tv]/g))]
}

/** The elements of the document and of its open shadow trees. */
export function allElements(root: ParentNode = document): HTMLElement[] {
  return [...root.querySelectorAll<HTMLElement>("*")]
    .slice(0, 10_000)
    .flatMap((element) => (element.shadowRoot ? [element, ...allElements(element.shadowRoot)] : element))
}

export function isVisible(element: Element): boolean {
  if (!element.checkVisibility({ visibilityProperty: true, opacityProperty: true })) return false
  const { width, height, right, bottom } = element.getBoundingClientRect()
  return width > 1 && height > 1 && right + scrollX > 0 && bottom + scrollY > 0
}

export function describe(element: HTMLElement, label: string, url = ""): PageElement {
  const attribute = (name: string): string => element.getAttribute(name) ?? ""
  const icon = element.firstElementChild?.getAttribute("class") ?? ""
  return {
    handle: pageState().elements.push(element) - 1,
    label: tidy(label),
    name: tidy(
      attribute("name") || attribute("data-testid") || attribute("id") || attribute("formcontrolname"),
    ),
    url: url.slice(0, 2_000),
    classes: tidy(`${attribute("class")} ${icon}`, 160),
    place: placeOf(element),
    entry: entryOf(element),
    isVisible: isVisible(element),
  }
}

export function captionOf(element: HTMLElement): string {
  const titled = element.querySelector("[aria-label], [title], [alt]")
  return (
    tidy(element instanceof HTMLInputElement ? element.value : (element.innerText ?? element.textContent)) ||
    [element, titled]
      .flatMap((one) => ["aria-label", "title", "alt"].map((name) => one?.getAttribute(name)))
      .find(Boolean) ||
    ""
  )
}

export function placeOf(element: Element): string {
  let place = ""
  for (let one = element; one.parentElement && one !== document.body; one = one.parentElement) {
    let position = 0
    for (let sibling = one.previousElementSibling; sibling; sibling = sibling.previousElementSibling)
      position++
    place = `${one.localName}${position} ${place}`
  }
  return place.slice(-300)
}

/** The first marker in the nearest small ancestor that has one. */
export function entryOf(element: Element | null, levels = 7): string {
  if (!element || element === document.body || levels === 0) return ""
  const { entries } = pageState()
  if (!entries.has(element)) {
    const text = element.textContent ?? ""
    entries.set(element, text.length > 3_000 ? "" : markersIn(text)[0])
  }
  return entries.get(element) ?? entryOf(element.parentElement, levels - 1)
}
