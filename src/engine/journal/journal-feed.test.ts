import { describe, expect, it } from "vitest"
import type { StoredEvent } from "../../ports/journal.ts"
import { type Dependencies, defaultPace } from "../dependencies.ts"
import { JournalFeed } from "./journal-feed.ts"
import { JournalRewound } from "./journal-rewound.ts"

const event = (sequence: number, hash = `first ${sequence}`): StoredEvent => ({
  stream: "papi",
  version: sequence,
  sequence,
  hash,
  at: 1,
  by: "eva",
  because: "",
  event: { type: "app-paused", reason: "" },
})
const upTo = (last: number): StoredEvent[] => Array.from({ length: last }, (_, i) => event(i + 1))

/** A feed over a journal that the test writes, with the events handed over and the reason for its end. */
function following(journal: { events: readonly StoredEvent[] }) {
  const received: number[] = []
  const ends: JournalRewound[] = []
  const parts = {
    journal: {
      feed: async (after: number, limit: number) =>
        journal.events.filter(({ sequence }) => sequence > after).slice(0, limit),
    },
    clock: { now: () => 0, mono: () => 0, sleep: async () => {} },
    pace: defaultPace,
    log: { info: () => {}, warn: () => {}, error: () => {} },
    wentBack: (error: JournalRewound) => ends.push(error),
  } as unknown as Dependencies
  return {
    follower: new JournalFeed(parts, ({ sequence }) => received.push(sequence)),
    received,
    ends,
  }
}

describe("a follower of the journal", () => {
  it("delivers each event once and in order, across pages and gaps", async () => {
    const journal = { events: upTo(1_203).filter(({ sequence }) => sequence % 7 !== 3) }
    const { follower, received, ends } = following(journal)
    await follower.catchUp()
    await follower.catchUp()
    journal.events = [...journal.events, event(1_300), event(1_301)]
    await follower.catchUp()
    expect(received).toEqual(journal.events.map(({ sequence }) => sequence))
    expect(ends).toEqual([])
  })

  it("starts mid-journal without delivering earlier events", async () => {
    const journal = { events: upTo(10) }
    const { follower, received } = following(journal)
    follower.startAfter(10)
    await follower.catchUp()
    journal.events = upTo(12)
    await follower.catchUp()
    expect(received).toEqual([11, 12])
  })

  it("stops if its last event is gone, even if newer events follow", async () => {
    for (const later of [[], [event(43, "second 43")]]) {
      const journal = { events: upTo(10) }
      const { follower, received, ends } = following(journal)
      await follower.catchUp()
      journal.events = [...upTo(8), ...later]
      await expect(follower.catchUp()).rejects.toThrow(JournalRewound)
      expect(ends[0]?.message).toMatch(/event 10 of papi .* was read earlier but no longer exists/)
      expect(received).toHaveLength(10)
    }
  })

  it("stops if its sequence number was reused for another event", async () => {
    const journal = { events: upTo(10) }
    const { follower, ends } = following(journal)
    await follower.catchUp()
    journal.events = [...upTo(8), event(9, "second 9"), event(10, "second 10"), event(11, "second 11")]
    await expect(follower.catchUp()).rejects.toThrow(/with a different hash/)
    expect(ends).toHaveLength(1)
  })

  it("ends when the position that it started from is gone", async () => {
    const journal = { events: upTo(9) }
    const { follower, ends } = following(journal)
    follower.startAfter(10)
    await expect(follower.catchUp()).rejects.toThrow(/the event with sequence 10 was read/)
    expect(ends[0]?.message).toMatch(/running instances are unaffected. Restart it/)
  })
})
