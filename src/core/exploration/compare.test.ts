import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { compareRuns } from "./compare.ts"
import { mask } from "./mask.ts"
import { complete, form, page } from "./run.fixture.ts"
import type { FieldValue, Run, Step, StepResult, Visitor } from "./run.ts"

const status = (code: number, endpoint = "GET /") => ({
  requests: [{ endpoint, path: "/", isPage: endpoint === "GET /", status: code }],
})
const error = (message: string) => ({
  problems: [{ kind: "exception", message, signature: message } as const],
})

/** Compares runs of one step. */
function compare(
  before: readonly Partial<StepResult>[],
  after: readonly Partial<StepResult>[],
  { visitor = "first" as Visitor, blockedHosts = [] as string[] } = {},
) {
  const steps: Step[] = [{ visitor, action: { kind: "open", path: "/" } }]
  const run = (more: Partial<StepResult>): Run => ({
    observations: [{ ...page, ...more }],
    controls: [],
    ...complete,
  })
  const candidates = after.map((more) => ({ ...run(more), blockedHosts }))
  const { failures, differences } = compareRuns({ steps, baselines: before.map(run), candidates })
  return { rules: failures.map(({ rule }) => rule), changes: differences.flatMap(({ changes }) => changes) }
}

describe("a failure", () => {
  it("counts if every run of the new release has it, and none of the previous one", () => {
    expect(compare([{}, {}], [status(500), status(500)]).rules).toEqual(["request"])
    expect(compare([{}, {}], [status(500), {}]).rules).toEqual([])
    expect(compare([{}, status(500)], [status(500), status(500)]).rules).toEqual([])
  })

  it("is not a script error that the previous release has too", () => {
    expect(compare([error("a")], [error("b")]).rules).toEqual(["script"])
    expect(compare([error("a")], [error("a")]).rules).toEqual([])
  })

  it("is not a missing library of a host that the browser cannot reach", () => {
    const missing = error("uncaught ReferenceError: Chart is not defined")
    expect(compare([{}], [missing]).rules).toEqual(["script"])
    expect(compare([{}], [missing], { blockedHosts: ["cdn.example"] }).rules).toEqual([])
  })

  it("is not a page that other visitors may no longer see, or a rate limit", () => {
    expect(compare([{}], [status(403)]).rules).toEqual(["request"])
    expect(compare([{}], [status(403)], { visitor: "anonymous" }).rules).toEqual([])
    expect(compare([{}], [status(429)]).rules).toEqual([])
  })

  it("is not a new request for data, which may only lack the network", () => {
    expect(compare([{}], [status(502, "GET /api/weather")]).rules).toEqual([])
  })

  it("is a value that has become undefined, but not prose about one", () => {
    expect(compare([{ text: ["Hello, Ana"] }], [{ text: ["Hello, undefined"] }]).rules).toEqual(["page"])
    expect(compare([{}], [{ text: ["Notes", "Fixed: undefined in the title"] }]).rules).toEqual([])
  })
})

describe("a saved value that another field no longer holds", () => {
  const typed = { form: "add", name: "name", label: "Name", value: "Kwibalab", marker: "kwibalab" }
  const steps: Step[] = [
    { visitor: "first", action: { kind: "submit", form, fields: [], purpose: "data", attempt: 0 } },
    { visitor: "first", action: { kind: "open", path: "/bill" } },
  ]

  function rulesFor(entered: object, holder: object) {
    const run = (value: string): Run => ({
      observations: [
        { ...page, isFresh: false, entered: [{ ...typed, ...entered }] },
        {
          ...page,
          markers: [typed.marker],
          fields: [{ form: "bill", name: "payer", label: "Payer", value, ...holder }],
        },
      ],
      controls: [form.key],
      ...complete,
    })
    return compareRuns({ steps, baselines: [run(typed.value)], candidates: [run("")] }).failures.map(
      ({ rule }) => rule,
    )
  }

  it("is lost if that field is for editing it", () => {
    expect(rulesFor({}, {})).toEqual(["unsaved"])
    expect(rulesFor({ isChoice: true }, { isChoice: true })).toEqual(["unsaved"])
  })

  it("is not lost if a list of choices has only stopped suggesting its record", () => {
    expect(rulesFor({}, { isChoice: true })).toEqual([])
  })

  describe("among fields of one name", () => {
    const box = (label: string, value: string): FieldValue => ({ form: "add", name: "for", label, value })
    const run = (entered: FieldValue[], fields: FieldValue[]): Run => ({
      observations: [
        { ...page, isFresh: false, entered },
        { ...page, fields },
      ],
      controls: [form.key],
      ...complete,
    })
    const failures = (before: Run, after: Run) =>
      compareRuns({ steps, baselines: [before], candidates: [after] }).failures.map(({ because }) => because)
    const entered = [box("Ana", "off"), box("Ben", "on")]

    it("is lost although another of them has that value", () => {
      const stored = (ben: string) => run(entered, [box("Ana", "off"), box("Ben", ben), box("Cem", "on")])
      expect(failures(stored("on"), stored("off"))).toEqual(['"on" in the field "Ben" comes back as "off"'])
    })

    it("is not lost if it was empty, and now gets a default", () => {
      const stored = (date: string) => run([box("Date", "")], [box("Date", date)])
      expect(failures(stored(""), stored("2027-01-03"))).toEqual([])
    })

    it("is lost if only the new release empties the field", () => {
      const stored = (typed: string, hours: string) => run([box("Hours", typed)], [box("Hours", hours)])
      expect(failures(stored("2", "2"), stored("", "8"))).toEqual([
        '"" in the field "Hours" comes back as "8"',
      ])
    })

    it("is not lost if only another of them has changed", () => {
      const suggested = (cem: string) => run(entered, [box("Ana", "on"), box("Ben", "on"), box("Cem", cem)])
      expect(failures(suggested("off"), suggested("on"))).toEqual([])
    })

    it("is never lost between two equal runs", async () => {
      const boxes = fc.array(
        fc.tuple(fc.constantFrom("Ana", "Ben"), fc.constantFrom("on", "off")).map((one) => box(...one)),
        { maxLength: 4 },
      )
      await fc.assert(
        fc.property(boxes, boxes, (values, fields) => {
          expect(failures(run(values, fields), structuredClone(run(values, fields)))).toEqual([])
        }),
        { seed: 1 },
      )
    })
  })
})

describe("a difference", () => {
  const text = (...lines: string[]) => ({ text: lines })

  it("puts numbers first, and names what a number stands below", () => {
    const [before, after] = [text("Welcom back", "Open", "3"), text("Welcome back", "Open", "4")]
    expect(compare([before, before], [after, after]).changes).toEqual([
      { kind: "number", before: "Open · 3", after: "Open · 4" },
      { kind: "text", before: "Welcom back", after: "Welcome back" },
    ])
  })

  it("does not count if it varies between the runs of one release", () => {
    const code = (value: string) => text(`Code ${value}`)
    expect(compare([code("ab"), code("cd")], [code("ef"), code("gh")]).changes).toEqual([])
  })

  it("is not a token that happens to be masked in full in one release", () => {
    const before = [text("sqklyVECJx3069_7qEabc"), text("qklyVECJx3069_7qEabcd")]
    const after = [text("ab/qklyVECJx3069_7qEab"), text("klyVECJx3069_7qEabcd/x")]
    expect(compare(before, after).changes).toEqual([])
  })

  it("is a changed JSON value, but not a response that one release's browser could not read", () => {
    const total = (value: number) => ({ data: [`GET /api/cart .total: ${value}`] })
    expect(compare([total(5)], [total(6)]).changes).toMatchObject([{ kind: "number" }])
    expect(compare([total(5)], [{}]).changes).toEqual([])
  })

  it.each([
    "2030-01-31T10:11:12.345Z",
    "10:11 PM",
    "3 seconds ago",
    "one second ago",
    "right now",
    "a minute from now",
    "0b9f6a52-8f0e-4d0b-9a53-2f6c1d7e8a90",
    "5f3a9c1",
    "59m28s",
    "immunity-throwaway-abcdef",
    "eyJhbGciOiJIUzI1NiJ9.f+dlRGI/ltQA4hxJ0wyU0g/mGng4=",
    "sqklyVECJx3069_7qEabc",
  ])("masks %s, but no amount or date beside it", (value) => {
    expect(mask(`${value} 1,250.00 on 2030-01-31`)).toBe("… 1,250.00 on 2030-01-31")
  })
})
