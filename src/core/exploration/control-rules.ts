import { type Failure, hasWritten, type Moment, type Pair, quoted, wasDone } from "./failure.ts"
import { gapBetween, type Obstacle, type Screen, type ScreenControl } from "./screen.ts"
import { counterpartOf } from "./sides.ts"

/** Each continues "the button is". */
export const obstacleWords: Readonly<Record<Obstacle, string>> = {
  hidden: "hidden",
  disabled: "disabled",
  unresponsive: "not clickable",
  covered: "covered by something else",
  clipped: "cut off by its container",
  "out of reach": "outside the area that a user can scroll to",
}

/** A new control within this many pixels of a hidden one is taken for its replacement. */
const replacementDistance = 40

export const nameOf = ({ kind, label }: Pick<ScreenControl, "kind" | "label">): string =>
  label === "" ? `${kind} without a label` : `${kind} ${quoted(label)}`

/** The controls that a user could operate on one screen, and that the other still has, but with an obstacle. */
export function obstructedControls(
  before: Screen,
  after: Screen,
): readonly { readonly old: ScreenControl; readonly own: ScreenControl; readonly obstacle: Obstacle }[] {
  const controls = new Map(after.controls.map((control) => [control.id, control]))
  return before.controls.flatMap((old) => {
    const own = controls.get(old.id)
    return !old.obstacle && own?.obstacle ? [{ old, own, obstacle: own.obstacle }] : []
  })
}

/** The controls that could be used before and cannot now, with no other way to the same result. */
export function unusableControls(moments: readonly Moment[], pair: Pair): readonly Failure[] {
  const [ways, useful] = [waysIn(pair), usefulKeys(pair)]
  const onScreens = moments.flatMap(({ index: step, before, after }) => {
    if (before.page !== after.page || after.outcome !== "done") return []
    const failures = before.screens.flatMap((previous) => {
      const screen = counterpartOf(previous, after)
      if (!screen) return []
      const { device, menu } = screen
      return obstructedControls(previous, screen).flatMap(({ old, own, obstacle }): readonly Failure[] => {
        // A control is often hidden or turned off on purpose, but hardly ever covered or clipped.
        const matters = old.isRequired || useful.has(old.key) || (menu && old.kind === "link")
        if (obstacle === "disabled" || ((obstacle === "hidden" || obstacle === "unresponsive") && !matters))
          return []
        const hasOtherWay = [after.page, anywhere].some((page) => ways.has(`${device} ${page} ${old.id}`))
        if (hasOtherWay || isReplaced(old, obstacle, previous, screen)) return []
        return [
          {
            ...{ rule: "control", step, shownAt: step, subject: `${device} ${old.id}`, divides: false },
            because: `the ${nameOf(old)} is ${obstacleWords[obstacle]}${device === "phone" ? " on a phone" : ""}`,
            search: { step, device, menu: menu?.id, id: old.id },
            marked: {
              before: { screen: previous, marks: [old.bounds] },
              after: { screen, marks: [obstacle === "hidden" ? old.bounds : own.bounds] },
            },
          },
        ]
      })
    })
    return failures.filter((one) => one === failures.find(({ search }) => search?.id === one.search?.id))
  })
  return [...onScreens, ...blockedSubmissions(pair, onScreens)]
}

const anywhere = "*"

/** The controls that the new release lets a user operate. A link has the same result on every page. */
function waysIn({ candidate }: Pair): ReadonlySet<string> {
  const usable = candidate.observations.flatMap(({ page, screens }) =>
    screens.flatMap(({ device, controls }) =>
      controls.flatMap(({ kind, id, obstacle }) =>
        obstacle ? [] : `${device} ${kind === "link" ? anywhere : page} ${id}`,
      ),
    ),
  )
  return new Set([...usable, ...candidate.otherWays.map(({ device, id }) => `${device} ${anywhere} ${id}`)])
}

/** The keys of the links that the exploration follows, and of the buttons that it presses with a result. */
const usefulKeys = ({ steps, recorded }: Pair): ReadonlySet<string> =>
  new Set(
    steps.flatMap(({ action }, step) => {
      const result = recorded.observations[step]
      if (!wasDone(result)) return []
      if (action.kind === "follow") return action.link.key
      const hasResult = hasWritten(result) || result.isFresh || result.revealed.length > 0
      return action.kind === "press" && hasResult ? action.button.key : []
    }),
  )

/** Whether a control that has become usable replaces it, as an editor may replace a text area. */
function isReplaced(old: ScreenControl, obstacle: Obstacle, before: Screen, after: Screen): boolean {
  const earlier = new Set(before.controls.flatMap(({ id, obstacle }) => (obstacle ? [] : id)))
  const mayGiveWay = obstacle === "hidden" || old.kind === "field"
  return after.controls
    .filter(({ id, obstacle }) => !obstacle && !earlier.has(id))
    .some(
      ({ kind, label, bounds, isRequired }) =>
        (label !== "" && label === old.label) ||
        (mayGiveWay &&
          (gapBetween(bounds, old.bounds) <= replacementDistance ||
            (kind === old.kind && isRequired && old.isRequired))),
    )
}

/** A button may be disabled or covered only once its form is filled in, which no screen shows. */
function blockedSubmissions(
  { steps, recorded, candidate }: Pair,
  onScreens: readonly Failure[],
): readonly Failure[] {
  return steps.flatMap(({ action }, step) => {
    const [before, after] = [recorded.observations[step], candidate.observations[step]]
    if (
      action.kind !== "submit" ||
      !after?.obstacle ||
      after.needsOtherInput ||
      !before ||
      !hasWritten(before)
    )
      return []
    const { key, label } = action.form
    const isKnown = onScreens.some(({ search }) => search?.device === "desktop" && search.step === step - 1)
    const because = `the ${nameOf({ kind: "button", label })} is ${obstacleWords[after.obstacle]} after its form is filled in`
    return isKnown
      ? []
      : [{ rule: "control", step, shownAt: step, subject: key, because, divides: false, evidence: label }]
  })
}
