import { expect, it } from "vitest"
import { MemoryMeter } from "./memory-meter.ts"

const parent = { pid: 1, resident: 1_000 }
const worker = { pid: 2, resident: 1_000 }

/** A meter that has measured both processes at 500 bytes each, after which they grew to 700. */
function measured() {
  const machine = { time: 0, size: 500 }
  const meter = new MemoryMeter({ mono: () => machine.time }, () => machine.size)
  expect(meter.bytesOf([parent, worker])).toBe(1_000)
  machine.size = 700
  return { machine, meter }
}

it("reuses a measurement for ten seconds while the resident size is steady", () => {
  const { machine, meter } = measured()
  machine.time = 9_999
  expect(meter.bytesOf([parent, { ...worker, resident: 1_040 }])).toBe(1_000)
  machine.time = 10_000
  expect(meter.bytesOf([parent, worker])).toBe(1_400)
})

it.each([
  ["grows", [parent, { ...worker, resident: 1_041 }]],
  ["shrinks", [parent, { ...worker, resident: 959 }]],
  ["replaces a worker", [parent, { ...worker, pid: 3 }]],
])("measures at once when the instance %s", (_, processes) => {
  expect(measured().meter.bytesOf(processes)).toBe(1_400)
})

it("adds up resident sizes where proportional ones cannot be read", () => {
  expect(new MemoryMeter({ mono: () => 0 }, () => undefined).bytesOf([parent, worker])).toBe(2_000)
})
