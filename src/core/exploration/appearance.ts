import type { StepDifferences } from "./differences.ts"
import { changedBoxes, newFlaws, type ScreenChange } from "./geometry.ts"
import type { Rect, Screen } from "./screen.ts"
import { counterpartOf, type Runs, type Sides, sidesAt } from "./sides.ts"

/** The pictures of one screen in all runs. Only the areas `within` are compared, if there are any, and none `ignored`. */
export type PictureComparison = {
  readonly key: string
  readonly pictures: Sides<string>
  readonly within: readonly Rect[]
  readonly ignored: readonly Rect[]
}

/** By the key of a `PictureComparison`: where the releases differ, although the runs of each agree. */
export type ChangedAreas = ReadonlyMap<string, readonly Rect[]>

/** One screen in all runs, and in the first of each release. */
type Compared = {
  readonly key: string
  readonly step: number
  readonly sides: Sides<Screen>
  readonly before: Screen
  readonly after: Screen
  readonly text: string
  /** Only its texts differ. Those of other lengths, such as times and tokens, move their neighbors. */
  readonly isExplainedByText: boolean
}

const [maxPictures, maxGroupsOfKind, maxMarks] = [20, 8, 12]

/** The screens before step `end` whose picture is not the same in any two runs of different releases. */
function screensIn(runs: Runs, end: number): readonly Compared[] {
  return runs.steps.slice(0, end).flatMap((_, step) => {
    const [old = [], own = []] = sidesAt(runs, step) ?? []
    return (old[0]?.page === own[0]?.page ? (old[0]?.screens ?? []) : []).flatMap((before, at) => {
      const [earlier = [], later = []] = [old, own].map((side) =>
        side.flatMap((one) => counterpartOf(before, one) ?? []),
      )
      const [after] = later
      if (!after || earlier.length + later.length < old.length + own.length) return []
      const shares = (feature: (screen: Screen) => unknown): boolean =>
        earlier.some((a) => later.some((b) => feature(a) === feature(b)))
      if (shares((screen) => JSON.stringify(screen))) return []
      const texts = new Set([...earlier, ...later].map(({ boxes }) => boxes.map(({ name }) => name).join()))
      const isExplainedByText = texts.size > 1 && shares(({ design }) => design)
      const text = own[0]?.text.join("\n") ?? ""
      return [
        {
          key: `${step} ${at}`,
          step,
          sides: [earlier, later] as const,
          before,
          after,
          text,
          isExplainedByText,
        },
      ]
    })
  })
}

/** The changes that every run of the new release has, compared with every run of the previous one, and no two runs of one. */
function repeated(
  [before, after]: Sides<Screen>,
  changesOf: (before: Screen, after: Screen) => readonly ScreenChange[],
): readonly ScreenChange[] {
  const [first = [], ...others] = before.flatMap((a) => after.map((b) => changesOf(a, b)))
  const subjectsOf = (changes: readonly ScreenChange[]): ReadonlySet<string> =>
    new Set(changes.map(({ subject }) => subject))
  const varying = subjectsOf([before, after].flatMap(([a, b]) => (a && b ? changesOf(a, b) : [])))
  const confirmed = others.map(subjectsOf)
  return first.filter(({ subject }) => !varying.has(subject) && confirmed.every((all) => all.has(subject)))
}

function layoutChangesOf({ sides, text, isExplainedByText }: Compared): readonly ScreenChange[] {
  // Some changes cannot be seen, such as a white background on a white page.
  const looksSame = sides[0].some(({ picture }) => picture && sides[1].some((own) => own.picture === picture))
  return isExplainedByText || looksSame
    ? []
    : repeated(sides, (before, after) => changedBoxes(before, after, text))
}

/** Pictures show what geometry does not, such as an icon or a border. Where something has moved, they add nothing. */
export function picturesToCompare(runs: Runs): readonly PictureComparison[] {
  const hasSameDesign = ({ before, after }: Compared): boolean => before.design === after.design
  return screensIn(runs, runs.steps.length)
    .toSorted((a, b) => Number(hasSameDesign(a)) - Number(hasSameDesign(b)))
    .flatMap((compared): readonly PictureComparison[] => {
      const {
        key,
        sides,
        after: { width },
      } = compared
      const screens = sides.flat()
      const [before = [], after = []] = sides.map((side) => side.flatMap(({ picture }) => picture ?? []))
      const isComparable =
        screens.every(({ picture, isPictureUnsteady }) => picture && !isPictureUnsteady) &&
        !before.some((one) => after.includes(one))
      if (!isComparable || layoutChangesOf(compared).length > 0) return []
      const groups = Map.groupBy(
        screens.flatMap(({ boxes }) => boxes),
        ({ name, bounds }) => `${name} ${bounds}`,
      )
      const boxes = [...groups.values()].flatMap(([box, ...same]) =>
        box ? [{ ...box, isSteady: same.length + 1 >= screens.length }] : [],
      )
      const images = boxes.flatMap(({ kind, bounds, isSteady }) =>
        kind === "image" && isSteady ? [bounds] : [],
      )
      // With the same design, anything but an image differs only in how the browser has rounded it.
      if (hasSameDesign(compared) && images.length === 0) return []
      const ignored = boxes
        .filter(({ isSteady }) => !isSteady)
        .map(({ bounds: [, y, , height] }): Rect => [0, y - 12, width, height + 24])
      return [{ key, pictures: [before, after], within: hasSameDesign(compared) ? images : [], ignored }]
    })
    .slice(0, maxPictures)
}

/**
 * How the screens before step `end` differ, each change once. `changedTexts`: the steps with a difference in their text.
 * `reported`: the subjects to leave out.
 */
export function visualDifferences(
  runs: Runs,
  end: number,
  known: {
    readonly areas: ChangedAreas
    readonly changedTexts: ReadonlySet<number>
    readonly reported: ReadonlySet<string>
  },
): readonly StepDifferences[] {
  const screens = screensIn(runs, end)
  const flaws = grouped(screens, ({ sides, step, isExplainedByText }) =>
    isExplainedByText && !known.changedTexts.has(step)
      ? []
      : repeated(sides, newFlaws).filter(({ subject }) => !known.reported.has(subject)),
  )
  const others = grouped(screens, (compared) => [
    ...layoutChangesOf(compared),
    ...(known.areas.get(compared.key) ?? []).map(pictureChange),
  ])
  return [...flaws, ...others]
}

const pictureChange = (area: Rect): ScreenChange => ({
  ...{ kind: "picture", subject: `picture ${area.slice(2)}`, from: [area], to: [area], extent: 1 },
  before: `The area of ${area[2]}×${area[3]} at ${area[0]}, ${area[1]}`,
  after: `The area of ${area[2]}×${area[3]} at ${area[0]}, ${area[1]} looks different`,
})

/** Gives each change to the first screen that has it, and keeps the screens with the largest ones. */
function grouped(
  screens: readonly Compared[],
  changesOf: (screen: Compared) => readonly ScreenChange[],
): readonly StepDifferences[] {
  const occurrences = screens.flatMap((screen) => changesOf(screen).map((change) => ({ screen, change })))
  const firsts = [...Map.groupBy(occurrences, ({ change }) => change.subject).values()]
    .flatMap(([first, ...later]) =>
      first ? [{ ...first, later: later.map(({ screen }) => screen.step) }] : [],
    )
    .sort((a, b) => b.change.extent - a.change.extent)
  return [...Map.groupBy(firsts, ({ screen }) => screen)].map(([{ step, before, after }, all], rank) => {
    const changes = all.map(({ change }) => change)
    const marks = (side: "from" | "to"): readonly Rect[] =>
      changes.slice(0, maxMarks).flatMap((change) => change[side])
    return {
      step,
      changes: changes.map(({ kind, before, after }) => ({ kind, before, after })),
      otherSteps: all.flatMap(({ later }) => later),
      marked: {
        before: { screen: before, marks: marks("from") },
        after: { screen: after, marks: marks("to") },
      },
      isMinor: rank >= maxGroupsOfKind,
    }
  })
}
