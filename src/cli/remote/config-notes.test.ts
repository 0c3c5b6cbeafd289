import { expect, it } from "vitest"
import { configNotes } from "./config-notes.ts"

it("accepts the keys of a Compose release without advice that does not apply to it", () => {
  const notesFor = (compose: boolean) =>
    configNotes(["TOKEN", "api.LOG_LEVEL", "file.key.pem"], undefined, {
      delivery: { environment: false, buildKeys: [], compose },
    })
  expect(notesFor(true)).toEqual([])
  expect(notesFor(false)).toHaveLength(2)
})
