import type { Box, Rect } from "../../../core/exploration/screen.ts"
import { pageState } from "./activity.ts"
import { allElements, captionOf, handleOf, hashOf, nameOf, tidy, titleOf } from "./describe.ts"
import { labelOf } from "./forms.ts"
import { obstacleTo, surfaceOf } from "./reach.ts"
import { addressOf, isButton, isLink } from "./read.ts"
import type { PageControl, PageScreen } from "./types.ts"
import { ancestorsOf, clipOf, framesOf, intersection, isVisible, scrollsWindow } from "./visibility.ts"

type Drawn = { readonly element: HTMLElement; readonly lines: readonly DOMRect[]; readonly box: Box }

export function readScreen(maxBoxes: number): PageScreen {
  const elements = allElements()
  const { scrollWidth, scrollHeight } = document.scrollingElement ?? document.documentElement
  return {
    height: scrollsWindow("overflowY") ? scrollHeight : innerHeight,
    excessWidth: scrollsWindow("overflowX") ? Math.max(0, scrollWidth - innerWidth) : 0,
    boxes: readBoxes(elements, maxBoxes),
    design: designOf(elements),
  }
}

/** Where earlier clicks have scrolled to is no part of a page's layout. Returns whether it has scrolled. */
export function scrollToStart(): boolean {
  const wasScrolled = scrollX !== 0 || scrollY !== 0
  scrollTo(0, 0)
  return wasScrolled
}

/** Also the controls that are hidden. Of those that are alike, as in a list, it stops at the first usable one. */
export function readControls(): PageControl[] {
  const usable = new Set<string>()
  const controls: PageControl[] = []
  for (const element of allElements()) {
    const kind = kindOfControl(element)
    if (kind === undefined) continue
    const url = kind === "field" ? "" : addressOf(element)
    const text = element instanceof HTMLInputElement ? element.value : element.textContent
    const label = tidy(kind === "field" ? labelOf(element) : tidy(text) || titleOf(element))
    const classes = tidy(element.firstElementChild?.getAttribute("class") ?? element.classList[0])
    const [name, handle] = [nameOf(element), handleOf(element)]
    const identity = `${kind} ${url} ${name} ${label || classes}`
    if (usable.has(identity)) continue
    const obstacle = obstacleTo(handle)
    if (obstacle === undefined) usable.add(identity)
    const bounds = rectOf(surfaceOf(element).getBoundingClientRect())
    if (controls.push({ kind, handle, url, name, label, classes, bounds, obstacle }) === 400) break
  }
  return controls
}

export function kindOfControl(element: HTMLElement): PageControl["kind"] | undefined {
  if (isLink(element)) return "link"
  if (element.matches("a[href], button, summary, [onclick], [role=button], [type=submit], [type=button]"))
    return "button"
  if (element.matches("input:not([type=hidden]), textarea, select, iframe, [contenteditable]")) return "field"
  const isListening = pageState().clickable.has(element) && element.childElementCount < 3
  const isToggle = element instanceof HTMLLabelElement && element.control?.matches("[type=checkbox]")
  return isButton(element) || isToggle || (isListening && !isVisible(element)) ? "button" : undefined
}

export function rectOf({ x, y, width, height }: DOMRect): Rect {
  return [Math.round(x + scrollX), Math.round(y + scrollY), Math.round(width), Math.round(height)]
}

export function readBoxes(elements: readonly HTMLElement[], maxBoxes: number): Box[] {
  const drawn: Drawn[] = []
  for (const element of elements) {
    const one = drawnOf(element)
    if (one && drawn.push(one) === maxBoxes) break
  }
  const collide = (a: DOMRect, b: DOMRect): boolean =>
    Math.min(a.right, b.right) - Math.max(a.x, b.x) > 3 &&
    Math.min(a.bottom, b.bottom) - Math.max(a.y, b.y) > Math.min(a.height, b.height) * 0.35
  return drawn.map(({ element, lines, box }, at) => {
    const other = drawn.find(
      (one, index) =>
        index < at &&
        Math.abs(one.box.bounds[1] - box.bounds[1]) < one.box.bounds[3] + box.bounds[3] &&
        one.lines.some((a) => lines.some((b) => collide(a, b))) &&
        !one.element.contains(element) &&
        layerOf(one.element) === layerOf(element),
    )
    return other ? { ...box, overlaps: other.box.name } : box
  })
}

/** Undefined unless the element is a control or an image, or has text of its own. */
export function drawnOf(element: HTMLElement): Drawn | undefined {
  const isControl = element.matches("button, input, select, textarea")
  const kind = isControl ? "control" : element.matches("img, svg, canvas, video, iframe") ? "image" : "text"
  const texts = [...element.childNodes].filter((node) => node instanceof Text && /\S/.test(node.data))
  if ((kind === "text" && texts.length === 0) || !isVisible(element)) return undefined
  const range = new Range()
  const whole =
    kind === "text"
      ? texts.flatMap((text) => {
          range.selectNode(text)
          return [...range.getClientRects()].slice(0, 20)
        })
      : [element.getBoundingClientRect()]
  const shown = clipOf(element, true, true)
  const lines = whole
    .map((line) => intersection(line, shown))
    .filter(({ width, height, right }) => width > 1 && height > 1 && right + scrollX > 0)
  if (lines.length === 0) return undefined
  const [x, y] = [Math.min(...lines.map(({ x }) => x)), Math.min(...lines.map(({ y }) => y))]
  const [right, bottom] = [
    Math.max(...lines.map((one) => one.right)),
    Math.max(...lines.map((one) => one.bottom)),
  ]
  const isBeyondWindow =
    x + scrollX < -3 ||
    (x < innerWidth && right > innerWidth + 3 && (!scrollsWindow("overflowX") || framesOf(element).isFixed))
  const reachable = shown.width > 1e6 && shown.height > 1e6 ? shown : clipOf(element, false, true)
  const isClipped = whole.some((line) => {
    const { width, height } = intersection(line, reachable)
    return line.width - width > 3 || line.height - height > line.height * 0.3
  })
  const { color, backgroundColor, fontSize, fontWeight } = getComputedStyle(element)
  const caption = element.matches("button, [type=submit], [type=button]") ? captionOf(element) : ""
  const name =
    kind === "text"
      ? texts.map(({ textContent }) => textContent).join(" ")
      : caption || labelOf(element) || titleOf(element) || element.getAttribute("name") || element.localName
  const box: Box = {
    kind,
    name: tidy(name, 120) || element.localName,
    bounds: rectOf(new DOMRect(x, y, right - x, bottom - y)),
    style: `${color}${backgroundColor === "rgba(0, 0, 0, 0)" ? "" : ` on ${backgroundColor}`}, ${fontSize}, weight ${fontWeight}`,
    ...(kind !== "image" && (isBeyondWindow || isClipped) && { isCutOff: true }),
  }
  return { element, lines, box }
}

/** The menu, dialog or bar that an element is part of. It has a background, so what lies below it is no overlap. */
export function layerOf(element: HTMLElement): HTMLElement | undefined {
  let hasBackground = false
  return ancestorsOf(element).find((ancestor) => {
    const { position, backgroundColor, backgroundImage } = getComputedStyle(ancestor)
    hasBackground ||= backgroundColor !== "rgba(0, 0, 0, 0)" || backgroundImage !== "none"
    return hasBackground && /absolute|fixed|sticky/.test(position)
  })
}

export function rulesOf(sheet: CSSStyleSheet | null): string[] {
  try {
    return [...(sheet?.cssRules ?? [])].flatMap((rule) =>
      rule instanceof CSSImportRule ? rulesOf(rule.styleSheet) : rule.cssText,
    )
  } catch {
    // The rules of another host cannot be read.
    return [sheet?.href ?? ""]
  }
}

export function designOf(elements: readonly HTMLElement[]): number {
  const { sheetHashes } = pageState()
  const rules = [...document.styleSheets].map((sheet) => {
    if (sheet.href === null || !sheetHashes.has(sheet)) sheetHashes.set(sheet, hashOf(rulesOf(sheet).join()))
    return sheetHashes.get(sheet)
  })
  const kinds = elements.map(
    (one) =>
      `${one.parentElement?.localName} ${one.localName} ${one.getAttribute("class")} ${one.getAttribute("style")?.replace(/[\d.-]+/g, "")}`,
  )
  return hashOf([...new Set([...rules, ...kinds])].sort().join())
}
