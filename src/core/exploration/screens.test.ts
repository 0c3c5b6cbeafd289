import { describe, expect, it } from "vitest"
import { picturesToCompare } from "./appearance.ts"
import { compareRuns } from "./compare.ts"
import { describeExploration, showsNoChange } from "./describe.ts"
import { asRecording } from "./repetition.ts"
import { reportOf } from "./report.ts"
import { complete, form, page } from "./run.fixture.ts"
import type { Recording, Run, Step, StepResult } from "./run.ts"
import type { Box, Screen, ScreenControl } from "./screen.ts"

const open: Step = { visitor: "first", action: { kind: "open", path: "/" } }
const runOf = (...results: Partial<StepResult>[]): Run => ({
  observations: results.map((more) => ({ ...page, ...more })),
  controls: [],
  ...complete,
})
const showing = (more: Partial<Screen>): Partial<StepResult> => ({
  screens: [{ device: "desktop", width: 1_280, excessWidth: 0, controls: [], boxes: [], design: 1, ...more }],
})

describe("a control with a new obstacle", () => {
  const save: ScreenControl = {
    kind: "button",
    id: "save",
    key: "save",
    label: "Save",
    bounds: [0, 0, 50, 20],
    isRequired: true,
  }
  const withControls = (...controls: ScreenControl[]) => showing({ controls })
  const outcome = (before: ScreenControl, candidate: Run) => {
    const { failures, differences } = compareRuns({
      steps: [open, open],
      baselines: [runOf(withControls(before), {})],
      candidates: [candidate],
    })
    return [
      ...failures.map(({ rule }) => rule),
      ...differences.flatMap(({ marked, changes }) => (marked ? changes[0]?.kind : [])),
    ]
  }
  const hidden = { ...save, obstacle: "hidden" } as const

  it("is a finding, unless it had one before", () => {
    expect(outcome(save, runOf(withControls(hidden)))).toEqual(["control"])
    expect(outcome({ ...save, obstacle: "covered" }, runOf(withControls(hidden)))).toEqual([])
  })

  it("is only a difference if it is disabled, or is hidden and was not needed", () => {
    const optional = { ...save, isRequired: undefined }
    expect(outcome(save, runOf(withControls({ ...save, obstacle: "disabled" })))).toEqual(["obstacle"])
    expect(outcome(optional, runOf(withControls(hidden)))).toEqual(["obstacle"])
    expect(outcome(optional, runOf(withControls({ ...save, obstacle: "clipped" })))).toEqual(["control"])
  })

  it("is only a difference if a new control replaces it, or a search has reached it", () => {
    expect(outcome(save, runOf(withControls(hidden, { ...save, id: "publish", label: "Publish" })))).toEqual([
      "obstacle",
    ])
    const otherWays = [{ step: 0, device: "desktop", id: "save" } as const]
    expect(outcome(save, { ...runOf(withControls(hidden)), otherWays })).toEqual(["obstacle"])
  })

  it.each([
    ["link", "obstacle"],
    ["button", "control"],
  ] as const)("is, for a %s that works on another page: %s", (kind, expected) => {
    const elsewhere = { ...withControls({ ...save, kind }), page: "/other" }
    expect(outcome({ ...save, kind }, runOf(withControls({ ...hidden, kind }), elsewhere))).toEqual([
      expected,
    ])
  })
})

describe("a box that has moved", () => {
  const box = (name: string, y: number): Box => ({ kind: "text", name, bounds: [0, y, 50, 20], style: "" })
  const at = (y: number, design: number, token = "a") =>
    runOf(showing({ design, boxes: [box(token, 0), box("Total", y), box("Footer", y + 50)] }))
  const changes = (baselines: Run[], candidates: Run[]) =>
    compareRuns({ steps: [open], baselines, candidates }).differences.flatMap((group) =>
      group.changes.map(({ after }) => after),
    )

  it("is shown without those that only follow it", () => {
    expect(changes([at(30, 1), at(30, 1)], [at(90, 2), at(90, 2)])).toEqual(['"Total" is 50×20 at 0, 90'])
  })

  it("is shown with its new color, unless that can only come from the pointer or the focus", () => {
    const before = [runOf(showing({ design: 1, boxes: [box("Total", 30)] }))]
    const red = (design: number) => [
      runOf(showing({ design, boxes: [{ ...box("Total", 90), style: "red" }] })),
    ]
    expect(changes(before, red(2))).toEqual(['"Total" is 50×20 at 0, 90', '"Total" is red'])
    expect(changes(before, red(1))).toEqual(['"Total" is 50×20 at 0, 90'])
  })

  it("does not count if it moves between runs of the previous release, or only because a text varies", () => {
    expect(changes([at(30, 1), at(60, 1)], [at(90, 2), at(90, 2)])).toEqual([])
    expect(changes([at(30, 1, "w"), at(30, 1, "x")], [at(90, 1, "y"), at(90, 1, "z")])).toEqual([])
  })
})

it("compares only the images in the picture of a page whose design is the same", () => {
  const logo: Box = { kind: "image", name: "Logo", bounds: [0, 0, 50, 50], style: "" }
  const areasOf = (design: number, boxes: Box[]) =>
    picturesToCompare({
      steps: [open],
      baselines: [runOf(showing({ boxes, picture: "a" }))],
      candidates: [runOf(showing({ boxes, picture: "b", design }))],
    }).map(({ within }) => within)
  expect([areasOf(1, []), areasOf(1, [logo]), areasOf(2, [logo])]).toEqual([[], [[logo.bounds]], [[]]])
})

it("does not compare a picture during which the page changed", () => {
  const baselines = [runOf(showing({ picture: "a" }))]
  const candidates = [runOf(showing({ picture: "b", design: 2, isPictureUnsteady: true }))]
  expect(picturesToCompare({ steps: [open], baselines, candidates })).toEqual([])
})

it("counts a form as lost only if the previous release has it in every run", () => {
  const steps: Step[] = [
    open,
    { visitor: "first", action: { kind: "submit", form, fields: [], purpose: "data", attempt: 0 } },
  ]
  const recorded = runOf({}, { requests: [{ endpoint: "POST /", path: "/", isPage: true, status: 200 }] })
  const lacking = runOf({}, { outcome: "missing" })
  const rulesWith = (again: Run) =>
    compareRuns({ steps, baselines: [recorded, again], candidates: [lacking, lacking] }).failures.map(
      ({ rule }) => rule,
    )
  expect([rulesWith(runOf({}, { outcome: "omitted" })), rulesWith(lacking)]).toEqual([["form"], []])
})

describe("a recording", () => {
  const [steps, run] = [[open, open], runOf({}, { page: "/settings" })]
  const recording: Recording = {
    plan: { steps, controls: [], endpoints: [], streams: [], survey: { at: 2, links: [] } },
    ...{ run, signIn: "none", submittedForms: 0, refusedForms: [], untried: [] },
  }
  const late = { ...runOf({}), isOutOfTime: true }
  const reportWith = (baselines: Run[], candidates: Run[]) => {
    const runs = { steps, baselines, candidates }
    return reportOf(recording, runs, compareRuns(runs), () => "")
  }

  it("whose replay runs out of time says what was left out", () => {
    const { summary, leftOut } = reportWith([run], [late])
    expect(leftOut?.pages).toEqual(["/settings"])
    expect(describeExploration({ kind: "explored", ...summary })).toMatch(
      /^partly explored .*; the time limit left out 1 page$/,
    )
  })

  it("shows no change only if no run was out of time", () => {
    expect(showsNoChange(reportWith([run], [run]).summary)).toBe(true)
    expect(showsNoChange(reportWith([{ ...run, isOutOfTime: true }], [run]).summary)).toBe(false)
    expect(showsNoChange(reportWith([run, run], [run, late]).summary)).toBe(false)
  })

  it("is passed on to a release with the same steps, but not to one with a new control", () => {
    expect(asRecording(recording, { run, steps })).toEqual(recording)
    expect(asRecording(recording, { run: { ...run, controls: ["link /new"] }, steps })).toBeUndefined()
    expect(asRecording(recording, { run: late, steps })).toBeUndefined()
  })
})
