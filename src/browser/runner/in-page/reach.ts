import type { Obstacle } from "../../../core/exploration/screen.ts"
import { pageState } from "./activity.ts"
import { handleOf } from "./describe.ts"
import type { Aim, Point } from "./types.ts"
import {
  ancestorsOf,
  clipOf,
  framesOf,
  intersection,
  isScrollable,
  isVisible,
  scrollsWindow,
} from "./visibility.ts"

/** Scrolls to a control as a user can, and returns where a click reaches it. Undefined if the control is gone. */
export function aimAt(handle: number): Aim | undefined {
  const element = pageState().elements[handle]
  return element?.isConnected ? aim(element) : undefined
}

/** Leaves the page scrolled as it was. */
export function obstacleTo(handle: number): Obstacle | undefined {
  const element = pageState().elements[handle]
  if (!element?.isConnected) return "hidden"
  if (!isVisible(surfaceOf(element))) return "hidden"
  const positions = ancestorsOf(element).map((one) => [one, one.scrollLeft, one.scrollTop] as const)
  const { obstacle } = aim(element)
  for (const [one, left, top] of positions)
    if (one.scrollLeft !== left || one.scrollTop !== top) one.scrollTo(left, top)
  return obstacle
}

export function aim(control: HTMLElement): Aim {
  const element = surfaceOf(control)
  if (!isVisible(element)) return { obstacle: "hidden" }
  if (control.matches(":disabled, [aria-disabled=true]")) return { obstacle: "disabled" }
  let cover: Element | undefined
  // A bar that sticks to an edge of the window covers a control only at some positions.
  for (const alignment of [undefined, 0.5, 0.1, 0.9]) {
    if (alignment !== undefined) scrollAsUser(element, alignment)
    for (const point of pointsOn(element)) {
      const hit = elementAt(point)
      if (!hit) continue
      const target = [hit, ...ancestorsOf(hit)].find(
        (one) => one === element || one === control || (one as HTMLLabelElement).control === control,
      )
      if (target) {
        const { x, y } = target.getBoundingClientRect()
        const position = { x: point.x - x - target.clientLeft, y: point.y - y - target.clientTop }
        return { handle: handleOf(target), position }
      }
      cover ??= hit
    }
  }
  if (getComputedStyle(element).pointerEvents === "none") return { obstacle: "unresponsive" }
  if (cover) return { obstacle: "covered", cover: handleOf(cover as HTMLElement) }
  const { width, height } = intersection(element.getBoundingClientRect(), clipOf(element, true))
  return { obstacle: width < 2 || height < 2 ? "clipped" : "out of reach" }
}

/** The element that a user sees of a control: the label of a restyled checkbox, or the floating content of a link. */
export function surfaceOf(control: HTMLElement): HTMLElement {
  if (isVisible(control)) return control
  const others = control.matches("[type=checkbox], [type=radio], [type=file]")
    ? (control as HTMLInputElement).labels
    : control.matches("a")
      ? control.children
      : undefined
  return ([...(others ?? [])] as HTMLElement[]).find(isVisible) ?? control
}

export function elementAt({ x, y }: Point): HTMLElement | undefined {
  let hit = document.elementFromPoint(x, y)
  for (let inner = hit?.shadowRoot?.elementFromPoint(x, y); inner && inner !== hit; ) {
    hit = inner
    inner = hit.shadowRoot?.elementFromPoint(x, y)
  }
  return (hit as HTMLElement | null) ?? undefined
}

/** The middle and the corners of each line of an element, as far as the window shows them. */
export function pointsOn(element: HTMLElement): Point[] {
  const shown = intersection(clipOf(element, true), new DOMRect(0, 0, innerWidth, innerHeight))
  return [...element.getClientRects()]
    .slice(0, 3)
    .map((line) => intersection(line, shown))
    .filter(({ width, height }) => width >= 2 && height >= 2)
    .flatMap(({ x, y, width, height }) =>
      [0.5, 0.15, 0.85].flatMap((across) =>
        [0.5, 0.2, 0.8].map((down) => ({ x: x + width * across, y: y + height * down })),
      ),
    )
}

/** Unlike `scrollIntoView`, it moves nothing that has `overflow: hidden`. `alignment`: from 0 (top) to 1 (bottom). */
export function scrollAsUser(element: HTMLElement, alignment: number): void {
  const { frames, isFixed } = framesOf(element)
  const scroll = (frame: Element | Window, area: DOMRect, sideways: boolean, down: boolean): void => {
    const { x, y, width, height } = element.getBoundingClientRect()
    frame.scrollBy(
      sideways ? x - area.x - (area.width - width) * alignment : 0,
      down ? y - area.y - (area.height - height) * alignment : 0,
    )
  }
  for (const frame of frames)
    scroll(
      frame,
      frame.getBoundingClientRect(),
      isScrollable(frame, "overflowX"),
      isScrollable(frame, "overflowY"),
    )
  const area = new DOMRect(0, 0, innerWidth, innerHeight)
  if (!isFixed) scroll(window, area, scrollsWindow("overflowX"), scrollsWindow("overflowY"))
}
