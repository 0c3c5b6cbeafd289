import { expect, it } from "vitest"
import type { StoredEvent } from "../../ports/journal.ts"
import type { Dependencies } from "../dependencies.ts"
import type { RollbackBudget } from "../rollback-budget.ts"
import type { JournalRewound } from "./journal-rewound.ts"
import { Ledger } from "./ledger.ts"
import { StateCache } from "./state-cache.ts"

const source = { url: "/papi", branch: "main" }
const added = { at: 1, by: "eva", because: "", event: { type: "app-added", source } } as const

/** A ledger whose journal says that the command of the given id added papi. */
const ledgerAfter = (commandId: string): Ledger => {
  const journal = {
    read: async () => [{ ...added, stream: "papi", version: 1, sequence: 1, hash: "" }],
    commandResult: async (id: string) => (id === commandId ? { version: 0 } : undefined),
  } as unknown as Dependencies["journal"]
  const parts = { journal, diskProblem: () => undefined, killed: () => false }
  const budget = {
    spent: () => undefined,
    slower: () => undefined,
    observe: () => undefined,
  } as unknown as RollbackBudget
  return new Ledger(
    "papi",
    parts,
    budget,
    { onEvents: () => undefined, fenced: () => undefined },
    new StateCache(1),
  )
}

it("a command retried after a lost response succeeds", async () => {
  const ledger = ledgerAfter("one")
  await ledger.catchUp()
  const again = { type: "add-app", source, at: 2, by: "eva" } as const
  expect(await ledger.apply(again, "one")).toMatchObject({ kind: "done", events: [] })
  expect(await ledger.apply(again, "another")).toMatchObject({ kind: "refused" })
})

const stored = (version: number, hash: string): StoredEvent => ({
  ...(version === 1 ? added : { ...added, event: { type: "app-resumed", reason: "" } as const }),
  stream: "papi",
  version,
  sequence: version,
  hash,
})

/** A ledger that knows two events, over a journal that was replaced. */
const ledgerOver = async (now: readonly StoredEvent[], responses: readonly string[] = ["conflict"]) => {
  let requestCount = 0
  let events: readonly StoredEvent[] = [stored(1, "a"), stored(2, "b")]
  const ends: JournalRewound[] = []
  const journal = {
    read: async (_: string, after: number) => events.slice(after),
    append: async () => ({
      kind: responses[Math.min(requestCount++, responses.length - 1)],
      result: { version: 2 },
    }),
    commandResult: async () => undefined,
  } as unknown as Dependencies["journal"]
  const wentBack = (error: JournalRewound) => void ends.push(error)
  const parts = { journal, diskProblem: () => undefined, killed: () => false, wentBack }
  const budget = {
    spent: () => undefined,
    slower: () => undefined,
    observe: () => undefined,
    takes: () => false,
    during: (_app: string, _events: unknown, store: () => unknown) => store(),
  } as unknown as RollbackBudget
  const ledger = new Ledger(
    "papi",
    parts,
    budget,
    { onEvents: () => {}, fenced: () => {} },
    new StateCache(1),
  )
  await ledger.catchUp()
  events = now
  return { ledger, ends }
}
const goOn = { type: "pause", reason: "calm", at: 3, by: "eva" } as const

it("a command to a rewound journal stops the control plane instead of retrying forever", async () => {
  const { ledger, ends } = await ledgerOver([stored(1, "a")])
  await expect(ledger.apply(goOn)).rejects.toThrow(/the journal was rewound: event 2 of papi was read/)
  expect(ends).toHaveLength(1)
})

it("a diverged journal is not applied on top of the old events", async () => {
  const { ledger, ends } = await ledgerOver([stored(1, "a"), stored(2, "other"), stored(3, "more")])
  await expect(ledger.apply(goOn)).rejects.toThrow(/event 2 of papi has changed since it was read/)
  expect(() => ledger.take([stored(2, "other")])).toThrow(/has changed since it was read/)
  expect([ledger.version, ends.length]).toEqual([2, 2])
})

it("a conflict unrelated to the journal is retried and is not fatal", async () => {
  const { ledger, ends } = await ledgerOver([stored(1, "a"), stored(2, "b")], ["conflict", "duplicate"])
  expect(await ledger.apply(goOn, "one")).toMatchObject({ kind: "done", events: [] })
  expect(ends).toEqual([])
})

it("a command rejected on stale state is decided again on the current state", async () => {
  const paused = { ...stored(3, "c"), event: { type: "app-paused", reason: "" } as const }
  const { ledger } = await ledgerOver([stored(1, "a"), stored(2, "b"), paused], ["duplicate"])
  const resume = { type: "resume", rollout: undefined, reason: "calm", at: 3, by: "eva" } as const
  expect(await ledger.apply(resume, "one")).toMatchObject({ kind: "done" })
})
