/** One of several processes that carry a router's traffic, controlled by the main process. */

import cluster from "node:cluster"
import { get } from "node:http"
import { setTimeout as sleep } from "node:timers/promises"
import { errorText } from "../../lib/error-text.ts"
import { RpcError } from "../../protocol/errors.ts"
import { logToStdout } from "../log.ts"
import { createDataPlane } from "./create-data-plane.ts"
import type { LocalDataPlane, PreparedTable } from "./data-plane.ts"
import { tuneGarbageCollector } from "./gc-flags.ts"
import { inheritedSocket } from "./inherited-sockets.ts"
import type { WorkerCommand, WorkerReply, WorkerRequest } from "./worker-messages.ts"

tuneGarbageCollector()

const log = logToStdout()
let dataPlane: LocalDataPlane | undefined
let held: PreparedTable | undefined
let begun: Extract<WorkerCommand, { readonly verb: "begin" }> | undefined

async function obey(command: WorkerCommand): Promise<unknown> {
  if (command.verb === "begin") {
    const { limits, tls, certificates, accessLogs, sockets } = command
    dataPlane = createDataPlane(limits, log, {
      tls,
      certificates,
      accessLogs,
      inherited: sockets.map(inheritedSocket),
    })
    begun = command
    // Node would end the worker together with the main process.
    if (cluster.worker && command.successor !== undefined) cluster.worker.exitedAfterDisconnect = true
    return true
  }
  if (!dataPlane) throw new Error("a router worker received a message before it was initialized")
  switch (command.verb) {
    case "join": {
      const prepared = await dataPlane.prepare(command.wanted)
      await prepared.commit(command.routes)
      return true
    }
    case "prepare":
      held = await dataPlane.prepare(command.wanted)
      return [...held.failed]
    case "commit":
      await held?.commit(command.routes)
      held = undefined
      return true
    case "abandon":
      await held?.abandon()
      held = undefined
      return true
    case "apply":
      await dataPlane.apply(command.routes)
      return true
    case "in-flight":
      return dataPlane.inFlight(command.instance)
    case "weightless-for":
      return dataPlane.weightlessFor(command.instance)
    case "hold":
      await dataPlane.hold(command.routes, command.forMs)
      return true
    case "requests-on":
      return dataPlane.requestsOn(command.instances)
    case "cut":
      await dataPlane.cut(command.instance)
      return true
    case "mark":
      await dataPlane.mark(command.marks)
      return true
    case "instances":
      return dataPlane.instances()
    case "stats":
      return dataPlane.stats()
    case "drain": {
      await dataPlane.drain(command.retiring)
      return dataPlane.stats()
    }
  }
}

process.on("message", ({ id, order }: WorkerRequest) => {
  const reply = (replied: WorkerReply): void => {
    process.send?.(replied, () => {
      if (order.verb === "drain") process.exit(0)
    })
  }
  obey(order).then(
    (value) => reply({ id, value }),
    (error: unknown) => {
      const message = errorText(error)
      const { status, code } = error instanceof RpcError ? error : { status: 500, code: "internal" }
      reply({ id, refused: { status, code, message } })
    },
  )
})
// The main process decides when a worker ends; a signal to the whole group must not disconnect users.
process.on("SIGTERM", () => undefined)
process.on("SIGINT", () => undefined)
process.on("disconnect", () => {
  if (!dataPlane || begun?.successor === undefined) process.exit(0)
  void outlive(dataPlane, begun.successor, begun.limits.drain).then(() => process.exit(0))
})

/** A saturated machine needs tens of seconds to start a router. The limit ends the workers of one that was stopped. */
const successorWaitMs = 60_000

/** Serves the last table until a new router responds, because only that router can receive updates. */
async function outlive(serving: LocalDataPlane, successor: string, drainMs: number): Promise<void> {
  const deadline = AbortSignal.timeout(successorWaitMs)
  while (!deadline.aborted && !(await responds(successor, deadline))) await sleep(20)
  // Half of the time is for idle clients, the rest for their last requests.
  await serving.drain(false, drainMs / 2)
}

/** A connection proves nothing: on a busy machine, a dying main process still accepts one after its channel has closed. */
const responds = (socketPath: string, signal: AbortSignal): Promise<boolean> =>
  new Promise((resolve) => {
    get({ socketPath, signal, agent: false }, (response) => {
      response.resume()
      resolve(true)
    }).on("error", () => resolve(false))
  })
