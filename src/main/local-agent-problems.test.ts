import { expect, it } from "vitest"
import type { Observed } from "../ports/agent.ts"
import { AgentUnreachable } from "../ports/agent.ts"
import { reportLocalAgentProblems } from "./local-agent-problems.ts"

it("reports a local agent problem once, and then its recovery", async () => {
  const nobody = "no agent answers at agent.sock"
  const engine = "the agent refused: no container engine answers at /nope (ENOENT)"
  const responses = [nobody, nobody, engine, engine, undefined]
  const observe = async () => {
    const problem = responses.shift()
    if (problem !== undefined) throw problem === nobody ? new AgentUnreachable(problem) : new Error(problem)
    return { warnings: ["Instances run as root"] } as unknown as Observed
  }
  const logged: string[] = []
  const clock = { now: () => 0, mono: () => 0, sleep: async () => undefined }
  await reportLocalAgentProblems(
    { observe },
    clock,
    (sentence) => logged.push(sentence),
    new AbortController().signal,
  )
  expect(logged).toEqual([
    expect.stringContaining(
      "nothing can be built or started on this machine: the agent refused: no container engine",
    ),
    "warning: Instances run as root",
    "instances can be started on this machine now",
  ])
  expect(responses).toEqual([])
})

it("reports an agent that never starts, but not a healthy one", async () => {
  const logged: string[] = []
  let now = 0
  const ending = new AbortController()
  const clock = {
    now: () => 0,
    mono: () => now,
    sleep: async (ms: number) => {
      now += ms
      if (now > 60_000) ending.abort()
    },
  }
  const log = (sentence: string) => logged.push(sentence)
  await reportLocalAgentProblems({ observe: async () => ({}) as Observed }, clock, log, ending.signal)
  expect(logged).toEqual([])
  now = 0
  const late = [true, false]
  const slow = async (_: readonly string[], signal: AbortSignal) => {
    if (late.shift())
      await new Promise((_, fail) => signal.addEventListener("abort", () => fail(signal.reason)))
    return {} as Observed
  }
  await reportLocalAgentProblems({ observe: slow }, clock, log, ending.signal)
  expect([logged, late]).toEqual([[], []])
  const observe = () => Promise.reject(new AgentUnreachable("no agent answers at agent.sock"))
  await reportLocalAgentProblems({ observe }, clock, log, ending.signal)
  expect(logged).toEqual([expect.stringContaining("no agent answers")])
})
