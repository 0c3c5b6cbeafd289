import { expect, it } from "vitest"
import { readinessOf, type Signs, type StartUp } from "./readiness.ts"

const responding = (status: number, seconds: number) => ({
  response: { status, respondingFor: seconds * 1_000 },
})
const otherPort = {
  host: "127.0.0.1",
  port: 80,
  listeners: [{ host: "127.0.0.1", port: 3000, isLoopback: true }],
}
const readOnly = "Error: EROFS: read-only file system, open '/app/data/notes.json'"

it.each<[string, Partial<StartUp & Signs>, usually: string, failingFast: string]>([
  ["responds", responding(200, 0), "ready", "ready"],
  ["lacks its health path", responding(404, 0), "ready", "ready"],
  ["begins with an internal error", responding(500, 1), "starting", "starting"],
  ["repeats an internal error", responding(500, 10), "starting", "failing"],
  ["warms up", responding(503, 10), "starting", "starting"],
  ["logs the cause of its error", { ...responding(503, 0), log: readOnly }, "starting", "failing"],
  ["stays unavailable", responding(503, 21), "failing", "failing"],
  ["computes for long", { runningFor: 170_000 }, "starting", "starting"],
  ["sleeps", { idleFor: 16_000 }, "starting", "not-listening"],
  ["sleeps in an entrypoint", { isImage: true, idleFor: 50_000 }, "starting", "starting"],
  ["stays silent as an image", { isImage: true, idleFor: 61_000 }, "starting", "not-listening"],
  ["listens on another port", { idleFor: 3_000, sockets: otherPort }, "starting", "not-listening"],
  ["never listens", { runningFor: 181_000 }, "not-listening", "not-listening"],
  ["has just started as a worker", { isWorker: true }, "starting", "starting"],
  ["keeps running as a worker", { isWorker: true, runningFor: 6_000 }, "ready", "ready"],
])("judges an instance that %s", (_, given, ...expected) => {
  const state = {
    isWorker: false,
    runningFor: 0,
    response: undefined,
    log: "",
    idleFor: 0,
    sockets: undefined,
    ...given,
  }
  expect([undefined, state].map((signs) => readinessOf({ ...state, signs })?.kind ?? "starting")).toEqual(
    expected,
  )
})
