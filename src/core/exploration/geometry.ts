import type { ChangedValue } from "../model/exploration.ts"
import { nameOf, obstacleWords, obstructedControls } from "./control-rules.ts"
import { quoted } from "./failure.ts"
import { mask, withoutMarkers, withoutNumbers } from "./mask.ts"
import type { Box, Rect, Screen } from "./screen.ts"

/** A difference between two screens. */
export type ScreenChange = ChangedValue & {
  /** The same for this change in other runs and on other pages. */
  readonly subject: string
  /** Where it is on each screen. */
  readonly from: readonly Rect[]
  readonly to: readonly Rect[]
  /** In pixels: how much it is likely to be noticed. */
  readonly extent: number
}

const minShiftPixels = 4

const subjectOf = (name: string): string => withoutNumbers(withoutMarkers(mask(name)))

/** The boxes of a screen, by what identifies them in other runs. */
function boxesOf({ boxes }: Screen): ReadonlyMap<string, Box> {
  const groups = Map.groupBy(boxes, ({ kind, name }) => `${kind} ${subjectOf(name)}`)
  const ids = new Map(
    [...groups].flatMap(([key, same]) => same.map((box, at) => [box, `${key} ${at}`] as const)),
  )
  return new Map(boxes.map((box) => [ids.get(box) ?? "", box]))
}

/** What probably looks broken, and did not before: obstacles, overlaps, cut-off text and sideways scrolling. */
export function newFlaws(before: Screen, after: Screen): readonly ScreenChange[] {
  const earlier = boxesOf(before)
  const obstacles = obstructedControls(before, after).map(
    ({ old, own, obstacle }): ScreenChange => ({
      ...{ kind: "obstacle", subject: `obstacle ${old.id}`, extent: 0 },
      before: `The ${nameOf(old)} can be used`,
      after: `The ${nameOf(old)} is ${obstacleWords[obstacle]}`,
      from: [old.bounds],
      to: [obstacle === "hidden" ? old.bounds : own.bounds],
    }),
  )
  const ofBoxes = [...boxesOf(after)].flatMap(([id, { name, bounds, overlaps, isCutOff }]) => {
    const old = earlier.get(id)
    const flaw = (kind: ScreenChange["kind"], was: string, is: string): ScreenChange => ({
      ...{
        kind,
        subject: `${kind} ${subjectOf(name)}`,
        extent: 0,
        from: old ? [old.bounds] : [],
        to: [bounds],
      },
      before: old ? `${quoted(name)} ${was}` : "",
      after: `${quoted(name)} ${is}`,
    })
    const isNewOverlap = overlaps !== undefined && old?.overlaps === undefined
    return [
      ...(isNewOverlap ? [flaw("overlap", "overlaps nothing", `overlaps ${quoted(overlaps)}`)] : []),
      ...(isCutOff && !old?.isCutOff ? [flaw("cut-off", "is shown in full", "is cut off")] : []),
    ]
  })
  return [...obstacles, ...ofBoxes, ...sidewaysScrolling(before, after)]
}

function sidewaysScrolling(before: Screen, { excessWidth, width, boxes }: Screen): readonly ScreenChange[] {
  if (excessWidth < before.excessWidth * 1.5 + minShiftPixels) return []
  const beyond = boxes.filter(({ bounds: [x, , ownWidth] }) => x + ownWidth > width).slice(0, 3)
  const describe = (pixels: number): string =>
    pixels > 0 ? `The page scrolls sideways by ${pixels} pixels` : "The page fits the window"
  return [
    {
      ...{ kind: "sideways", subject: `sideways ${subjectOf(beyond[0]?.name ?? "")}`, extent: excessWidth },
      ...{ before: describe(before.excessWidth), after: describe(excessWidth), from: [] },
      to: beyond.length > 0 ? beyond.map(({ bounds }) => bounds) : [[width, 0, excessWidth, 400]],
    },
  ]
}

/**
 * The boxes with another size, style or place. Those that only follow a moved one do not count. `text`: that of the new
 * page, whose own changes are reported elsewhere.
 */
export function changedBoxes(before: Screen, after: Screen, text: string): readonly ScreenChange[] {
  const boxes = boxesOf(after)
  const distance = (a: readonly number[], b: readonly number[]): number =>
    Math.max(...a.map((value, at) => Math.abs(value - (b[at] ?? 0))))
  const shifts: (readonly number[])[] = [[0, 0]]
  return [...boxesOf(before)].flatMap(([id, old]): readonly ScreenChange[] => {
    const own = boxes.get(id)
    const change = (
      aspect: string,
      extent: number,
      describe: (box: Box) => string,
    ): readonly ScreenChange[] => [
      {
        ...{ kind: "layout", subject: aspect, extent, from: [old.bounds], to: [(own ?? old).bounds] },
        before: `${quoted(old.name)} ${describe(old)}`,
        after: `${quoted(old.name)} ${own ? describe(own) : "is not shown"}`,
      },
    ]
    const subject = `${after.device} ${old.kind} ${subjectOf(old.name)}`
    const place = ({ bounds: [x, y, width, height] }: Box): string => `is ${width}×${height} at ${x}, ${y}`
    // Only the beginning of a long page is read.
    if (!own && after.hasMoreBoxes) return []
    if (!own)
      return old.kind !== "text" || (id.endsWith(" 0") && text.includes(old.name))
        ? change(subject, 50, place)
        : []
    const shift = [own.bounds[0] - old.bounds[0], own.bounds[1] - old.bounds[1]]
    const moved = Math.min(...shifts.map((other) => distance(shift, other)))
    if (moved >= minShiftPixels) shifts.push(shift)
    const resized = old.name === own.name ? distance(old.bounds.slice(2), own.bounds.slice(2)) : 0
    const extent = Math.max(moved, resized)
    // With the same design, another style comes from the pointer or the focus, which the browser applies in its own time.
    const isRestyled = old.style !== own.style && before.design !== after.design
    return [
      ...(extent >= minShiftPixels ? change(subject, extent, place) : []),
      ...(isRestyled
        ? change(`${old.style} ${own.style}`, minShiftPixels, ({ style }) => `is ${style}`)
        : []),
    ]
  })
}
