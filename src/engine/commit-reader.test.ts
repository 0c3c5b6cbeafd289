import { expect, it, onTestFinished } from "vitest"
import { emptyApplication } from "../core/state/empty-application.ts"
import { systemClock } from "../providers/clock/system.ts"
import { until } from "../testing/wait.ts"
import { CommitReader } from "./commit-reader.ts"
import { ConditionSet } from "./condition-set.ts"
import type { Dependencies } from "./dependencies.ts"
import { Semaphore } from "./semaphore.ts"

const hour = 3_600_000

it("polls on request, and does not count a poll that began before the push", async () => {
  const polls: PromiseWithResolvers<string>[] = []
  const head = () => {
    const poll = Promise.withResolvers<string>()
    polls.push(poll)
    return poll.promise
  }
  const empty = emptyApplication("papi")
  const app = { ...empty, source: { ...empty.source, url: "/repository" } }
  const reader = new CommitReader({
    parts: { clock: systemClock, pace: { poll: hour }, source: { head } } as unknown as Dependencies,
    ledger: { app: "papi", peek: () => app, apply: () => expect.unreachable() },
    remoteCalls: new Semaphore(1),
    foundAt: () => undefined,
    held: () => 1,
    conditions: new ConditionSet(),
  })
  const term = new AbortController()
  onTestFinished(() => {
    term.abort()
    reader.end()
  })
  void reader.read(term.signal)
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
