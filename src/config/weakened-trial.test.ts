import { describe, expect, it } from "vitest"
import type { CopyPolicy } from "../core/model/policy.ts"
import { pinsProblem, readPolicy } from "./read-policy.ts"

const regions = [
  { name: "sandbox", listen: 8100 },
  { name: "live", listen: 8101 },
]
const base = { version: 1, app: "shop", start: "node .", release: "migrate", regions }
const withCopy = (copy: unknown) => ({ release: { run: "migrate", copy } })
const trial = { release: { copy: true } }

/** The trial that a file gets, or the reason why the file is rejected. */
function copyOf(file: object, pins: object): CopyPolicy | string | undefined {
  const read = readPolicy(JSON.stringify({ ...base, ...file }), {
    file: "a.yaml",
    pins: JSON.stringify(pins),
  })
  return "policy" in read
    ? read.policy.releaseCommand?.copy
    : read.problems.map(({ code, message }) => `${code} ${message}`).join()
}

describe.each([trial, { responses: { accept: [] } }])("under the pin %j", (pins) => {
  it.each([{}, { release: { run: "migrate" } }, withCopy(false)])("%j gets the trial", (file) => {
    expect(copyOf(file, pins)).toMatchObject({ pinned: true, snapshots: 5 })
  })

  it.each([
    ["release.copy.maxSize", withCopy({ maxSize: "1MB" })],
    ["release.copy.maxLock", withCopy({ maxLock: "24h" })],
    ["release.copy.snapshots", withCopy({ snapshots: 1 })],
    ["release.copy.keepFor", withCopy({ keepFor: "1h" })],
    ["autonomy.halt", { autonomy: { regions: { sandbox: { halt: "dry-run" } } } }],
  ])("a weaker %s is rejected", (key, file) => {
    expect(copyOf(file, pins)).toMatch(new RegExp(`^C206 .* pin \`${key}\``))
  })

  it("a file may be stricter, or have no release command", () => {
    expect(copyOf(withCopy({ snapshots: 9 }), pins)).toMatchObject({ snapshots: 9 })
    const autonomy = { regions: { sandbox: { halt: "dry-run" } } }
    expect(copyOf({ release: undefined, autonomy }, pins)).toBeUndefined()
  })
})

it.each(["migration untried", "migration data orders"])("a file cannot accept %s", (entry) => {
  const file = { responses: { accept: ["GET /items status", entry] } }
  expect(copyOf(file, trial)).toContain(`C206 accepting "${entry}" in advance`)
  expect(copyOf(file, { responses: { accept: [] } })).toMatchObject({ accept: [] })
})

it("an administrator can choose weaker options, a dry run, or no trial", () => {
  const pins = { release: { copy: { snapshots: 2 } }, autonomy: { halt: "dry-run" } }
  expect(copyOf(withCopy({ snapshots: 1 }), pins)).toMatchObject({ snapshots: 2 })
  expect(copyOf(withCopy(true), { release: { copy: false }, responses: { accept: [] } })).toBeUndefined()
})

it("refuses a pin that is out of range", () => {
  expect(pinsProblem("release: { copy: { keepFor: 1s } }")).toContain("use a value from 1h to 90d")
})
