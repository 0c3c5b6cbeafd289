import { beforeEach, describe, expect, it } from "vitest"
import type { Container, Containers } from "../../../ports/containers.ts"
import { ContainerListCache } from "./container-list-cache.ts"

const signal = new AbortController().signal

const container = (name: string): Container => ({
  id: name,
  name,
  image: `sha256:${"0".repeat(64)}`,
  state: "running",
  startedAt: 0,
  pid: 1,
  address: undefined,
  exitCode: undefined,
  outOfMemory: false,
  memoryLimit: undefined,
})

describe("the engine's list of containers", () => {
  let now: number
  /** Requests that the engine has not responded yet. */
  let requests: { readonly response: (names: readonly string[]) => void; readonly refuse: () => void }[]
  let questions: number
  let word: ContainerListCache

  beforeEach(() => {
    now = 0
    requests = []
    questions = 0
    const list = () => {
      questions++
      return new Promise<readonly Container[]>((resolve, reject) => {
        requests.push({
          response: (names) => resolve(names.map(container)),
          refuse: () => reject(new Error("the engine does not answer")),
        })
      })
    }
    const clock = { now: () => now, mono: () => now, sleep: async () => undefined }
    word = new ContainerListCache({ list } as Partial<Containers> as Containers, clock)
  })

  const names = (containers: readonly Container[] | undefined) => containers?.map(({ name }) => name)

  it("is fetched once for concurrent callers", async () => {
    const all = [word.list(signal), word.list(signal), word.list(signal)]
    requests[0]?.response(["a"])
    for (const one of all) expect(names(await one)).toEqual(["a"])
    expect(questions).toBe(1)
  })

  it("is cached for one second", async () => {
    const first = word.list(signal)
    requests[0]?.response(["a"])
    await first
    now = 999
    expect(names(word.recent)).toEqual(["a"])
    now = 1_000
    expect(word.recent).toBeUndefined()
  })

  it("is invalidated by a change, including lists already in flight", async () => {
    const before = word.list(signal)
    await word.change(async () => undefined)
    const after = word.list(signal)
    requests[1]?.response(["a", "b"])
    expect(names(await after)).toEqual(["a", "b"])
    requests[0]?.response(["a"])
    await before
    expect(names(word.recent)).toEqual(["a", "b"])
  })

  it("is also invalidated by a failed change", async () => {
    const first = word.list(signal)
    requests[0]?.response(["a"])
    await first
    await expect(word.change(() => Promise.reject(new Error("lost")))).rejects.toThrow("lost")
    expect(word.recent).toBeUndefined()
  })

  it("is reused while the engine is down, and fails if none was ever fetched", async () => {
    const never = word.list(signal)
    requests[0]?.refuse()
    await expect(never).rejects.toThrow("the engine does not answer")
    const first = word.list(signal)
    requests[1]?.response(["a"])
    await first
    now = 5_000
    const silent = word.list(signal)
    requests[2]?.refuse()
    expect(names(await silent)).toEqual(["a"])
  })

  it("is still delivered to other callers when one cancels", async () => {
    const patience = new AbortController()
    const hasty = word.list(patience.signal)
    const patient = word.list(signal)
    patience.abort(new Error("no patience"))
    await expect(hasty).rejects.toThrow("no patience")
    requests[0]?.response(["a"])
    expect(names(await patient)).toEqual(["a"])
  })
})
