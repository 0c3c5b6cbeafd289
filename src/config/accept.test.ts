import { expect, it } from "vitest"
import { pinsProblem, readPolicy } from "./read-policy.ts"

const base = `version: 1
app: shop
start: node server.js
release: { run: migrate, copy: true }
explore: true
regions:
  - { name: prod, listen: 8102, traffic: production }
`
const mirror = "  - { name: copy, listen: 8101, traffic: none, mirror: prod }\n"
const entry = "migration data orders.note"
const current = (entries: string) => `accept: [${entries}]\n`
const old = (entries: string) => `responses: { accept: [${entries}] }\n`
const read = (more: string, pins?: string) => readPolicy(base + more, { file: "immunity.yaml", pins })

it("resolves both names to the same stored policy", () => {
  const accept = [entry]
  expect(read(current(entry))).toEqual(read(old(entry)))
  expect(read(`${current(entry)}responses: { rehearse: true }`)).toMatchObject({
    policy: {
      signals: { accept },
      rehearsal: { accept },
      explore: { accept },
      releaseCommand: { copy: { accept } },
    },
  })
})

it("applies to the comparison of mirrored responses, but does not turn it on", () => {
  const compared = (more: string) => {
    const result = read(mirror + more)
    return "policy" in result ? result.policy.metrics.filter(({ kind }) => kind === "answers") : result
  }
  expect(compared(current("body.total"))).toEqual([])
  for (const more of [old("body.total"), `${current("body.total")}responses: {}`])
    expect(compared(more)).toMatchObject([{ source: { accept: ["body.total"] } }])
})

it.each([
  [current, current],
  [current, old],
  [old, current],
  [old, old],
])("lets a pin replace the file's entries, under either name (%#)", (inFile, inPins) => {
  expect(read(inFile(`${entry}, status`), inPins(""))).toMatchObject({
    policy: { signals: { accept: [] }, releaseCommand: { copy: { accept: [], pinned: true } } },
  })
})

it.each([
  [entry, "release: { copy: true }"],
  ["status", "autonomy: { rollback: auto }"],
])("refuses %s beside the pin %s", (accepted, pins) => {
  expect(read(current(accepted), pins)).toMatchObject({
    problems: expect.arrayContaining([expect.objectContaining({ code: "C206", line: 8 })]),
  })
})

it.each([
  [current, 18],
  [old, 31],
])("reports an invalid entry where it was written (%#)", (key, column) => {
  expect(read(key("memory, nonsense"))).toMatchObject({ problems: [{ code: "C202", line: 8, column }] })
})

it("rejects an invalid entry in the pins, which would refuse every commit", () => {
  expect(pinsProblem(current("nonsense"))).toContain('"nonsense" is not a change that can be accepted')
})

it("combines both names, so that the advice to add an entry also works in an older file", () => {
  expect(read(current("memory") + old("cpu"))).toEqual(read(current("memory, cpu")))
})
