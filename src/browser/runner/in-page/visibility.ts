import { pageState } from "./activity.ts"
import type { Layout } from "./types.ts"

export function isVisible(element: Element): boolean {
  if (!element.checkVisibility({ visibilityProperty: true, opacityProperty: true })) return false
  const { width, height, right, bottom } = element.getBoundingClientRect()
  return width > 1 && height > 1 && right + scrollX > 0 && bottom + scrollY > 0
}

/** The nearest first, also across shadow trees. */
export function ancestorsOf(element: Element): HTMLElement[] {
  const parentOf = (one: Element): Element | undefined =>
    one.assignedSlot ?? one.parentElement ?? (one.parentNode as ShadowRoot | null)?.host
  const ancestors: HTMLElement[] = []
  for (let one = parentOf(element); one; one = parentOf(one)) ancestors.push(one as HTMLElement)
  return ancestors
}

/** Whether it is visible, and not inside something that is folded away. */
export function isShown(element: HTMLElement): boolean {
  if (!isVisible(element)) return false
  const { width, height } = intersection(element.getBoundingClientRect(), clipOf(element, false))
  return width > 1 && height > 1
}

/** Kept until the present script ends, because most elements share their ancestors. */
export function layoutOf(element: HTMLElement): Layout {
  const { layouts } = pageState()
  const known = layouts.get(element)
  if (known) return known
  if (layouts.size === 0) queueMicrotask(() => layouts.clear())
  const { position, transform, display, overflow, overflowX, overflowY } = getComputedStyle(element)
  const layout = { position, transform, display, overflow, overflowX, overflowY }
  layouts.set(element, layout)
  return layout
}

export function intersection(a: DOMRect, b: DOMRect): DOMRect {
  const [x, y] = [Math.max(a.x, b.x), Math.max(a.y, b.y)]
  const [right, bottom] = [Math.min(a.right, b.right), Math.min(a.bottom, b.bottom)]
  return new DOMRect(x, y, Math.max(0, right - x), Math.max(0, bottom - y))
}

/** The element whose `overflow` applies to the window. */
export function overflowRoot(): HTMLElement {
  const { documentElement, body } = document
  return body && layoutOf(documentElement).overflow === "visible" ? body : documentElement
}

export function scrollsWindow(axis: "overflowX" | "overflowY"): boolean {
  return !/hidden|clip/.test(layoutOf(overflowRoot())[axis])
}

/** Libraries that draw their own scroll bars hide the overflow, and listen to the wheel. */
export function isScrollable(frame: HTMLElement, axis: "overflowX" | "overflowY"): boolean {
  return /auto|scroll/.test(layoutOf(frame)[axis]) || pageState().wheeled.has(frame)
}

/** The ancestors that clip or scroll an element, innermost first. A positioned element escapes some of them. */
export function framesOf(element: HTMLElement): { frames: HTMLElement[]; isFixed: boolean } {
  const frames: HTMLElement[] = []
  const root = overflowRoot()
  let { position } = layoutOf(element)
  for (const ancestor of ancestorsOf(element)) {
    const style = layoutOf(ancestor)
    const escapes = position === "fixed" || (position === "absolute" && style.position === "static")
    if (escapes && style.transform === "none") continue
    position = style.position
    const isBox = ancestor !== root && ancestor !== document.documentElement
    if (isBox && style.overflow !== "visible" && !/^(inline|contents)$/.test(style.display))
      frames.push(ancestor)
    if (position !== "static" && ancestor.matches(":modal, :popover-open")) break
  }
  return { frames, isFixed: position === "fixed" }
}

/** The area in which an element can show: now, or else after any scrolling. `own`: the element clips its content too. */
export function clipOf(element: HTMLElement, isNow: boolean, own = false): DOMRect {
  const { frames } = framesOf(element)
  const { overflow, display } = layoutOf(element)
  if (own && overflow !== "visible" && display !== "inline" && element !== overflowRoot())
    frames.unshift(element)
  const extent = (axis: "overflowX" | "overflowY", from: "left" | "top", to: "right" | "bottom") => {
    let [start, end] = [-1e6, 1e6]
    for (const frame of frames) {
      const value = layoutOf(frame)[axis]
      if (!isNow && isScrollable(frame, axis)) break
      if (value === "visible") continue
      const bounds = frame.getBoundingClientRect()
      ;[start, end] = [Math.max(start, bounds[from]), Math.min(end, bounds[to])]
    }
    return [start, Math.max(0, end - start)] as const
  }
  const [[x, width], [y, height]] = [
    extent("overflowX", "left", "right"),
    extent("overflowY", "top", "bottom"),
  ]
  return new DOMRect(x, y, width, height)
}
