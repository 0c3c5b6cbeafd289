import { expect, it } from "vitest"
import { KeyedQueue, SerialQueue } from "./serial-queue.ts"

it("starts a task only after the previous one has ended, even if that failed", async () => {
  const queue = new SerialQueue()
  const first = Promise.withResolvers<void>()
  let hasStarted = false
  const failed = queue.run(() => first.promise)
  const second = queue.run(() => {
    hasStarted = true
  })
  await new Promise(setImmediate)
  expect([hasStarted, queue.isBusy]).toEqual([false, true])
  first.reject(new Error("disk full"))
  await expect(failed).rejects.toThrow("disk full")
  await second
  expect([hasStarted, queue.isBusy]).toEqual([true, false])
})

it("makes a task wait only for tasks of the same key", async () => {
  const queue = new KeyedQueue()
  const blocker = Promise.withResolvers<void>()
  const ended: string[] = []
  void queue.run("a", () => blocker.promise)
  void queue.run("a", async () => ended.push("a"))
  await queue.run("b", async () => ended.push("b"))
  expect([ended, queue.isBusy("a"), queue.isBusy("b")]).toEqual([["b"], true, false])
  blocker.resolve()
  await queue.idle()
  expect([ended, queue.isBusy("a")]).toEqual([["b", "a"], false])
})
