import { expect, it } from "vitest"
import type { Container } from "../../ports/containers.ts"
import { OutsideEnds } from "./outside-ends.ts"

const bootedAt = Date.now() - 60_000

const ended = (id: string, startedAt: number): Container => ({
  id,
  name: id,
  image: "sha256:0",
  state: "ended",
  startedAt,
  pid: undefined,
  address: undefined,
  exitCode: 255,
  outOfMemory: false,
  memoryLimit: undefined,
})

it("tells a container that a reboot has ended from one that has crashed since", () => {
  const ends = new OutsideEnds("/no/engine.sock", bootedAt)
  expect(ends.explain(ended("before", bootedAt - 1_000)).endedBy).toBe("reboot")
  expect(ends.explain(ended("after", bootedAt + 1_000)).endedBy).toBeUndefined()
})
