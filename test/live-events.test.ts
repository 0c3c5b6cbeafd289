import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import type { Event } from "../src/core/state/events.ts"
import { storedEventType } from "../src/protocol/legacy/stored-names.ts"

const textOf = (path: string): string => readFileSync(new URL(`../${path}`, import.meta.url), "utf8")

it("a page receives every event that is stored", () => {
  const stored = [...textOf("src/core/state/events.ts").matchAll(/ type: "([a-z-]+)"/g)].map(([, type]) =>
    storedEventType(type as Event["type"]),
  )
  const subscribed = [...textOf("web/live/live.ts").matchAll(/^ {2}"([a-z-]+)",$/gm)].map(([, type]) => type)
  expect(stored.length).toBeGreaterThan(50)
  expect([...new Set(stored)].filter((type) => !subscribed.includes(type))).toEqual([])
})
