import { expect, it } from "vitest"
import { AppNames } from "../../engine/app-names.ts"
import type { StoredEvent } from "../../ports/journal.ts"
import type { User } from "../../ports/users.ts"
import { openStore, type Store } from "../../store/store.ts"
import type { ApiParts } from "../parts.ts"
import { createApi } from "../server.ts"

const clock = { now: () => 1_700_000_000_000, mono: () => 0, sleep: async () => undefined }

/** A journal with these reasons in it, one event each. */
async function journalOf(reasons: readonly string[]): Promise<Store> {
  const store = await openStore({ path: ":memory:", clock })
  const lease = await store.leases.acquire("app/papi", "one", 8_000)
  const events = reasons.map((reason) => {
    return { at: 1, by: "eva", because: reason, event: { type: "app-paused", reason } } as const
  })
  await store.journal.append({ stream: "papi", expected: 0, epoch: lease?.epoch ?? 0, events, outbox: [] })
  return store
}

/** The first events that a client receives after reconnecting with `after` as its last event ID. */
async function streamed(
  { journal }: Store,
  after: string,
  events: number,
  query = "",
): Promise<readonly string[]> {
  const parts = {
    clock,
    ready: Promise.resolve(),
    token: "t",
    journal,
    engine: { names: new AppNames(() => true), listen: () => () => undefined },
    killSwitch: { because: () => [] },
    log: { warn: () => undefined },
  }
  const api = await createApi(parts as unknown as ApiParts)
  const address = await api.listen({ host: "127.0.0.1", port: 0 })
  const leave = new AbortController()
  const response = await fetch(`${address}/v1/events${query}`, {
    headers: { "last-event-id": after },
    signal: leave.signal,
  })
  let text = ""
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk
    if (text.split("\n\n").length > events + 1) break
  }
  leave.abort()
  await api.close()
  return text.split("\n\n").slice(1, -1)
}

it.each([
  ["its token is revoked", undefined, ""],
  ["its role is withdrawn", { web: "look" }, "id: 2-"],
] as const)("sends an open stream nothing more of an application once %s", async (_, apps, rest) => {
  const [event] = await (await journalOf(["private"])).journal.feed(0, 1)
  if (!event) throw new Error("the journal is empty")
  let user: User | undefined = { name: "ci", addresses: [], role: "look" }
  const listening = Promise.withResolvers<(event: StoredEvent) => void>()
  const listen = (listener: (event: StoredEvent) => void) => {
    listening.resolve(listener)
    return () => undefined
  }
  const users = { isPrivate: () => true, ofToken: () => user }
  const api = await createApi({
    clock,
    token: "t",
    users,
    engine: { names: new AppNames(() => true), listen },
  } as unknown as ApiParts)
  const address = await api.listen({ host: "127.0.0.1", port: 0 })
  const response = await fetch(`${address}/v1/events`, { headers: { authorization: "Bearer imm_ci" } })
  const publish = await listening.promise

  user = apps && { name: "ci", addresses: [], apps }
  publish(event)
  publish({ ...event, sequence: 2, stream: "web" })

  let text = ""
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk
    if (text.includes("id: ")) break
  }
  await api.close()
  expect(text.replace("retry: 2000\n\n", "").slice(0, 6)).toBe(rest)
})

it("makes a client reconnect if the store is unavailable", async () => {
  const store = await journalOf(["a"])
  const away = { ...store, journal: { ...store.journal, end: () => Promise.reject(new Error("no answer")) } }
  await expect(streamed(away, "1", 1)).rejects.toThrow(/terminated|fetch failed/)
  await store.close()
})

it("resumes after the last event received", async () => {
  const store = await journalOf(["a", "b", "c"])
  const [, second] = await store.journal.feed(0, 3)
  for (const after of ["2", `2-${second?.hash.slice(0, 12)}`])
    expect(await streamed(store, after, 1)).toEqual([
      expect.stringMatching(/^id: 3-[0-9a-f]{12}\nevent: app-paused\n/),
    ])
  await store.close()
})

it("sends a reset if the client's event ID is unknown or was reused", async () => {
  const lost = await journalOf(["a", "b", "of another time"])
  const id = `3-${(await lost.journal.feed(2, 1))[0]?.hash.slice(0, 12)}`
  const store = await journalOf(["a", "b", "c", "d"])
  for (const after of [id, "9", `9-${"0".repeat(12)}`]) {
    const [first] = await streamed(store, after, 1)
    expect(first).toMatch(/^id: 4-[0-9a-f]{12}\nevent: reset\ndata: .*was rewound/)
  }
  await lost.close()
  await store.close()
})

it("gives all events one name on request, so that a page needs no list of types", async () => {
  const store = await journalOf(["a"])
  const [[named = ""], [plain]] = [
    await streamed(store, "0", 1),
    await streamed(store, "0", 1, "?as=message"),
  ]
  expect(named).not.toContain("event: message")
  expect(plain).toBe(named.replace(/^event: .*/m, "event: message"))
  await store.close()
})
