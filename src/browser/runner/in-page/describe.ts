import { pageState } from "./activity.ts"
import type { PageElement } from "./types.ts"
import { isShown } from "./visibility.ts"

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

/** FNV-1a. Pages without HTTPS have no `crypto.subtle`. */
export function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash
}

export function handleOf(element: HTMLElement): number {
  const { elements, handles } = pageState()
  const handle = handles.get(element) ?? elements.push(element) - 1
  handles.set(element, handle)
  return handle
}

export function nameOf(element: HTMLElement): string {
  return tidy(
    ["name", "data-testid", "id", "formcontrolname"].map((name) => element.getAttribute(name)).find(Boolean),
  )
}

export function describe(element: HTMLElement, label: string, url = ""): PageElement {
  const icon = element.firstElementChild?.getAttribute("class") ?? ""
  return {
    handle: handleOf(element),
    label: tidy(label),
    name: nameOf(element),
    url: url.slice(0, 2_000),
    classes: tidy(`${element.getAttribute("class") ?? ""} ${icon}`, 160),
    place: placeOf(element),
    entry: entryOf(element),
    isVisible: isShown(element),
    isToggle: element.matches(
      "summary, [aria-haspopup], [aria-expanded], [popovertarget], [data-toggle], [data-bs-toggle]",
    ),
  }
}

export function captionOf(element: HTMLElement): string {
  const text =
    element instanceof HTMLInputElement ? element.value : (element.innerText ?? element.textContent)
  return tidy(text) || titleOf(element)
}

export function titleOf(element: HTMLElement): string {
  return (
    [element, element.querySelector("[aria-label], [title], [alt]")]
      .flatMap((one) => ["aria-label", "title", "alt"].map((name) => one?.getAttribute(name)))
      .find(Boolean) ?? ""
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
