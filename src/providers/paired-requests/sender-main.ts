import { getPriority, setPriority } from "node:os"
import type { Observation } from "../../core/model/measurement.ts"
import type { Probe } from "../../core/responses/probe.ts"
import { errorText } from "../../lib/error-text.ts"
import type { FromSender, ToSender } from "./messages.ts"
import { MirrorComparer } from "./mirror-comparer.ts"
import { probe } from "./probe.ts"

/** Maximum rounds at a time; others are rejected, never queued. */
const maxConcurrent = 4
/** How long the process lives without a query, in ms; the next query starts it again. */
const idleFor = 60_000

/** The process that sends paired requests, controlled through its IPC channel. */
function main(): void {
  const comparer = new MirrorComparer()
  let underWay = 0
  const idle = setTimeout(() => process.exit(0), idleFor)
  const send = (response: FromSender) => process.send?.(response)
  process.on("disconnect", () => process.exit(0))
  process.on("message", ({ id, ...work }: ToSender) => {
    idle.refresh()
    const reply = (result: Promise<Observation | Probe>): Promise<unknown> =>
      result.then(
        (seen) => send({ id, seen }),
        (error: unknown) => send({ id, because: errorText(error) }),
      )
    // Each rehearsal sends one request at a time.
    if ("probe" in work) return void reply(probe(work.probe))
    // Users' requests come first on a busy machine. A rehearsal keeps its priority, or it would hardly send anything.
    setPriority(Math.max(10, getPriority()))
    if (underWay >= maxConcurrent) {
      send({
        id,
        because: `skipped this round: response comparison is already running for ${underWay} rollouts`,
      })
      return
    }
    underWay += 1
    void reply(comparer.compare(work.compare)).finally(() => {
      underWay -= 1
    })
  })
}

main()
