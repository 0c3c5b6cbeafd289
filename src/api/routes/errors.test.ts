import { expect, it } from "vitest"
import type { Recorded } from "../../core/state/events.ts"
import { AppNames } from "../../engine/app-names.ts"
import type { ApiParts } from "../parts.ts"
import { readErrors } from "./errors.ts"

it("recent errors are those at the end of a log, however long it is", async () => {
  const log = Buffer.from(`Error: long ago\n${"calm\n".repeat(400_000)}Error: just now\n`)
  const agent = {
    log: async (_: object, from: number, limit: number) => {
      const text = log.subarray(from, from + limit)
      return { text: text.toString(), next: Math.min(from, log.length) + text.length, ended: false }
    },
  }
  const requested = { type: "instance-requested", pool: 7, instance: "papi-r7-1" }
  const parts = {
    engine: { names: new AppNames(() => true), apps: () => ["papi"], state: () => ({ rollouts: {} }) },
    agents: new Map([["local", agent]]),
  } as unknown as ApiParts
  const errors = await readErrors(parts, "papi", 7, [{ event: requested } as unknown as Recorded])
  expect(errors.map(({ message }) => message)).toEqual(["Error: just now"])
})
