import { expect, it } from "vitest"
import { items, ofMessages } from "./items.ts"
import { buffering, careless } from "./products/careless.ts"
import { embedded } from "./products/embedded.ts"
import { runItems } from "./run.ts"

/** Items that wait for timeouts or start several routers; only the command runs them. */
const long = new Set(["28", "46", "48", "49", "50", "51", "52", "53", "55", "56", "58", "59", "60", "61"])

it("runs each item of the checklist once", () => {
  const ids = items.map((item) => item.id)
  expect(ids).toEqual(Array.from({ length: 62 }, (_, at) => String(at + 1).padStart(2, "0")))
})

it("the built-in router passes the short items of the checklist", { timeout: 120_000 }, async () => {
  const short = items.filter((item) => !long.has(item.id))
  const { failures, passed } = await runItems(embedded, short, () => {}, 20)
  expect(failures).toEqual([])
  expect(passed).toBe(62 - long.size)
})

it("has items that fail for routers that do everything wrong", { timeout: 120_000 }, async () => {
  // Items that fail quickly; `--careless` runs all items on messages.
  const quick = [
    "02",
    "03",
    "06",
    "07",
    "08",
    "11",
    "13",
    "14",
    "16",
    "20",
    "21",
    "23",
    "24",
    "25",
    "26",
    "27",
    "32",
  ]
  const selected = ofMessages.filter((item) => quick.includes(item.id))
  const failed = new Set<string>()
  for (const product of careless)
    for (const { id } of (await runItems(product, selected, () => {})).failures) failed.add(id)
  expect([...failed].sort()).toEqual(quick)
})

it.each([
  [1, []],
  [32, [{ because: expect.stringMatching(/^the router buffered \d\d MB$/) }]],
])("judges a proxy that buffers %i MB of a 64 MB response", async (megabytes, expected) => {
  const item = items.filter(({ id }) => id === "40")
  expect((await runItems(buffering(megabytes * 1024 ** 2), item, () => {})).failures).toMatchObject(expected)
})
