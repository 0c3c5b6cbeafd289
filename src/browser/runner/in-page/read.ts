import { pageState } from "./activity.ts"
import { allElements, captionOf, describe, hashOf, markersIn, tidy } from "./describe.ts"
import { readForms } from "./forms.ts"
import type { PageContent } from "./types.ts"
import { isShown, isVisible } from "./visibility.ts"

export function readPage(): PageContent {
  const state = pageState()
  state.changesAtReading = state.changes
  state.entries.clear()
  const elements = allElements()
  const anchors = elements.filter((element) => isLink(element) || isFeed(element)).slice(0, 300)
  const buttons = elements
    .filter((element) => !isLink(element) && isButton(element) && isShown(element))
    .slice(0, 300)
  // A form's button may be disabled until the form is valid.
  const disabled = elements.filter(
    (one) => one.matches("button:disabled, [type=submit]:disabled") && isShown(one),
  )
  const forms = readForms(elements, [...buttons, ...disabled])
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
    hasElements: elements.some(
      (one) => one.matches("h1, h2, h3, a, button, input, select, textarea, img, th") && isVisible(one),
    ),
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

export function isFeed(element: HTMLElement): boolean {
  return element.matches("link[rel=alternate i][href][type]:not([type='text/html'])")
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

/**
 * Requests a page without showing it, and returns hashes of its status, kinds of element and texts. Numbers and tokens
 * are left out, because they differ in every run.
 */
export async function readOutline(url: string): Promise<number[]> {
  const response = await fetch(url, {
    headers: { accept: "text/html, */*" },
    signal: AbortSignal.timeout(5_000),
  })
  const isMarkup = /html|xml/.test(response.headers.get("content-type") ?? "")
  const markup = isMarkup ? (await response.text()).slice(0, 300_000) : await response.body?.cancel()
  const parts = allElements(new DOMParser().parseFromString(markup ?? "", "text/html")).flatMap((element) =>
    [
      `${element.parentElement?.localName} ${element.localName} ${element.getAttributeNames()} ${element.getAttribute("class")}`,
      ...[...element.childNodes].flatMap((node) => (node instanceof Text ? node.data : [])),
    ].map((part) =>
      part
        .split(/\s+/)
        .filter((word) => !/\d/.test(word))
        .join(" "),
    ),
  )
  return [...new Set([String(response.status), ...parts].map(hashOf))].slice(0, 2_000)
}

/** The beginning of a file that the browser would save instead of showing it; empty unless it is text. */
export async function readDownload(url: string): Promise<string> {
  const text = (await (await fetch(url, { signal: AbortSignal.timeout(10_000) })).text()).slice(0, 50_000)
  return text.includes("\0") ? "" : text
}
