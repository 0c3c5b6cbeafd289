import { fork } from "node:child_process"
import { Agent, request } from "node:http"
import { fileURLToPath } from "node:url"

export type Responder = "one" | "two"

/** One request: the time of sending, the time of the complete response, and the response. */
type TimedRequest = readonly [sent: number, done: number, answer: Responder | "failed"]

/**
 * The time during which an acknowledged table was valid, and its only possible response, if there is only one.
 */
export type Settled = { readonly from: number; until: number; readonly responder: Responder | undefined }

/** Milliseconds of a clock that all processes of this machine share. */
export const now = (): number => Number(process.hrtime.bigint() / 1_000n) / 1_000

/** Users in a process of their own, so that the commands do not delay their measurements. */
export function startLoad(address: string, connections: number, pauseMs: number) {
  const child = fork(fileURLToPath(import.meta.url), [address, String(connections), String(pauseMs)])
  const completed: TimedRequest[] = []
  let begun = () => {}
  const running = new Promise<void>((resolve) => {
    begun = resolve
  })
  const over = new Promise<readonly TimedRequest[]>((resolve) => {
    child.on("message", (message: "running" | TimedRequest[]) => {
      if (message === "running") begun()
      else completed.push(...message)
    })
    child.on("exit", () => resolve(completed))
  })
  return {
    running,
    stop: () => {
      child.send("stop")
      return over
    },
  }
}

/**
 * Counts failed and stale responses. A response is stale when its pool had lost all weight before the request
 * was sent; during a change, either response is right.
 */
export function tally(all: readonly TimedRequest[], settled: readonly Settled[]) {
  const sorted = [...all].sort(([a], [b]) => a - b)
  let [at, stale, failed] = [0, 0, 0]
  for (const [sent, done, response] of sorted) {
    if (response === "failed") failed += 1
    while (at + 1 < settled.length && (settled[at + 1]?.from ?? 0) < sent) at += 1
    const held = settled[at]
    const binds = held && held.responder !== undefined && sent > held.from && done < held.until
    if (binds && response !== "failed" && response !== held.responder) stale += 1
  }
  return { requests: sorted.length, failed, stale }
}

function beUsers(address: string, connections: number, pauseMs: number): void {
  const agent = new Agent({ keepAlive: true, maxSockets: connections })
  let requests: TimedRequest[] = []
  let isOver = false
  const send = () => {
    process.send?.(requests)
    requests = []
  }
  const one = () =>
    new Promise<void>((resolve) => {
      const sent = now()
      const note = (response: Responder | "failed") => {
        requests.push([sent, now(), response])
        resolve()
      }
      const outgoing = request(`http://${address}/`, { agent }, (response) => {
        let body = ""
        response.setEncoding("latin1").on("data", (chunk: string) => {
          body += chunk
        })
        response.on("error", () => note("failed"))
        response.on("end", () =>
          note(response.statusCode === 200 && (body === "one" || body === "two") ? body : "failed"),
        )
      })
      outgoing.on("error", () => note("failed"))
      outgoing.end()
    })
  const user = async () => {
    while (!isOver) {
      await one()
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
  }
  process.on("message", () => {
    isOver = true
  })
  const timer = setInterval(send, 500)
  process.send?.("running")
  void Promise.all(Array.from({ length: connections }, user)).then(() => {
    clearInterval(timer)
    agent.destroy()
    process.send?.(requests, () => process.disconnect())
  })
}

const [, program, address, connections, pauseMs] = process.argv
if (program === fileURLToPath(import.meta.url) && address)
  beUsers(address, Number(connections), Number(pauseMs))
