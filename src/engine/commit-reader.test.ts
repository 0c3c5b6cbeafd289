import { expect, it, onTestFinished } from "vitest"
import { emptyApplication } from "../core/state/empty-application.ts"
import { systemClock } from "../providers/clock/system.ts"
import { until } from "../testing/wait.ts"
import { CommitReader } from "./commit-reader.ts"
import { ConditionSet } from "./condition-set.ts"
import type { Dependencies } from "./dependencies.ts"
import { Semaphore } from "./semaphore.ts"

const hour = 3_600_000

type Reading = {
  readonly reader: CommitReader
  readonly polls: readonly PromiseWithResolvers<string>[]
  /** The listeners of the open watches. */
  readonly watches: ReadonlySet<() => void>
  readonly remove: () => void
}

/** Starts a reader that would not poll again for an hour. */
function startReading(): Reading {
  const polls: PromiseWithResolvers<string>[] = []
  const head = () => {
    const poll = Promise.withResolvers<string>()
    polls.push(poll)
    return poll.promise
  }
  const watches = new Set<() => void>()
  const watch = (_: unknown, onChange: () => void) => {
    watches.add(onChange)
    return () => watches.delete(onChange)
  }
  const source = { head, watch, commits: async () => [] }
  const empty = emptyApplication("papi")
  let app = { ...empty, source: { ...empty.source, url: "/repository" } }
  const reader = new CommitReader({
    parts: {
      clock: systemClock,
      pace: { poll: hour },
      source,
      policies: { get: async () => undefined },
    } as unknown as Dependencies,
    ledger: { app: "papi", peek: () => app, apply: () => expect.unreachable() },
    remoteCalls: new Semaphore(1),
    foundAt: () => undefined,
    held: () => 1,
    conditions: new ConditionSet(),
    namesOf: (app) => [app],
    sourceOf: () => undefined,
  })
  const term = new AbortController()
  onTestFinished(() => {
    term.abort()
    reader.end()
  })
  void reader.read(term.signal)
  const remove = (): void => {
    app = empty
  }
  return { reader, polls, watches, remove }
}

it("polls on request, and does not count a poll that began before the push", async () => {
  const { reader, polls } = startReading()
  const earlier = await until("the first poll", () => polls[0])
  let isFetched = false
  const fetched = reader.pollNow(hour).then(() => {
    isFetched = true
  })
  earlier.reject(new Error("unreachable"))
  const later = await until("the requested poll", () => polls[1])
  expect(isFetched).toBe(false)
  later.reject(new Error("unreachable"))
  await fetched
})

it("watches a repository that it could read, and polls when it changes", async () => {
  const { polls, watches } = startReading()
  const first = await until("the first poll", () => polls[0])
  expect(watches.size).toBe(0)
  first.resolve("a".repeat(40))
  const onChange = await until("the watch", () => [...watches][0])
  onChange()
  const second = await until("the second poll", () => polls[1])
  expect(watches.size).toBe(1)
  second.reject(new Error("not a repository"))
  await until("the end of the watch", () => watches.size === 0)
})

it.each(["end", "startOver"] as const)("stops watching at %s()", async (method) => {
  const { reader, polls, watches } = startReading()
  const first = await until("the first poll", () => polls[0])
  first.resolve("a".repeat(40))
  await until("the watch", () => watches.size === 1)
  reader[method]()
  expect(watches.size).toBe(0)
})

it("stops watching the repository of a removed application", async () => {
  const { reader, polls, watches, remove } = startReading()
  const first = await until("the first poll", () => polls[0])
  first.resolve("a".repeat(40))
  await until("the watch", () => watches.size === 1)
  remove()
  await reader.pollNow(hour)
  expect(watches.size).toBe(0)
})
