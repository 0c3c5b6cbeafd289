import { pageState } from "./activity.ts"
import { allElements, captionOf, describe } from "./describe.ts"
import { aim, elementAt, obstacleTo, pointsOn } from "./reach.ts"
import { isButton, isLink } from "./read.ts"
import type { PageElement, Point } from "./types.ts"
import { ancestorsOf, isVisible } from "./visibility.ts"

/** The visible element around a hidden control, which may reveal it under the pointer. */
export function hoverAreaOf(handle: number): PageElement | undefined {
  const element = pageState().elements[handle]
  const area = element && ancestorsOf(element).find(isVisible)
  return area && area.offsetHeight < 300 ? describe(area, captionOf(area)) : undefined
}

/** A place near a control where a click does nothing but close what is open, such as a date picker. */
export function blankSpotNear(handle: number): Point | undefined {
  const element = pageState().elements[handle]
  const around = element
    ? ancestorsOf(element).filter((one) => getComputedStyle(one).cursor !== "pointer")
    : []
  return around.flatMap(pointsOn).find((point) => around.includes(elementAt(point) as HTMLElement))
}

/**
 * The buttons that may uncover or reveal a control, the likeliest first. `isOnCover`: it belongs to the dialog or banner
 * that is in the way.
 */
export function openersOf(handle: number): (PageElement & { isOnCover: boolean })[] {
  const { elements } = pageState()
  const element = elements[handle]
  if (!element) return []
  const around = ancestorsOf(element)
  const result = aim(element)
  const hit = elements[(result.obstacle && result.cover) ?? -1]
  const cover = hit && [hit, ...ancestorsOf(hit)].findLast((one) => !around.includes(one))
  const isOnCover = (button: HTMLElement): boolean =>
    [cover, hit && button.closest("dialog, [role=dialog], [role=alertdialog]")].some(
      (layer) => layer?.contains(button) && !layer.contains(element),
    )
  const distance = (button: HTMLElement): number => {
    const references = [...button.attributes].map(({ value }) => value.replace("#", ""))
    if (isOnCover(button) || around.some(({ id }) => id !== "" && references.includes(id))) return -1
    return around.findIndex((one) => one.contains(button))
  }
  return allElements()
    .filter(
      (one) => one.matches("[type=checkbox], [type=radio]") || (isLink(one) ? isOnCover(one) : isButton(one)),
    )
    .slice(0, 300)
    .map((button) => ({ button, distance: distance(button) }))
    .sort((a, b) => a.distance - b.distance)
    .map(({ button }) => ({ ...describe(button, captionOf(button)), isOnCover: isOnCover(button) }))
    .filter((button) => obstacleTo(button.handle) === undefined)
}
