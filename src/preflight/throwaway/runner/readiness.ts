import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { listeningProblem } from "../../../agent/diagnosis/remedy.ts"
import type { Duration } from "../../../core/model/time.ts"
import type { InstanceSockets } from "../../../ports/compute.ts"

export type Readiness =
  | { readonly kind: "ready" }
  | { readonly kind: "exited"; readonly because: string }
  | { readonly kind: "not-listening"; readonly sockets: InstanceSockets | undefined }
  /** It has responded, but only with server errors. */
  | { readonly kind: "failing"; readonly status: number }

/** The state of an instance that is starting. */
export type StartUp = {
  readonly isWorker: boolean
  readonly isImage?: boolean | undefined
  readonly runningFor: Duration
  /** The latest status of its health path, and the time since its first response. */
  readonly response: { readonly status: number; readonly respondingFor: Duration } | undefined
  /** Evidence for giving up early. Without it, the instance gets the full time. */
  readonly signs: Signs | undefined
}

export type Signs = {
  readonly log: string
  /** The time since it last computed or logged. */
  readonly idleFor: Duration
  readonly sockets: InstanceSockets | undefined
}

const workerStart: Duration = 5_000
const maxStart: Duration = 180_000
/** An application may respond with an error until its database is ready. */
const maxWarmUp: Duration = 20_000
/** Unlike 502 and above, status 500 rarely means that an application is still starting. */
const maxInternalErrors: Duration = 3_000
const maxIdle: Duration = 15_000
/** An entrypoint may sleep while it waits for a database. */
const maxIdleOfImage: Duration = 60_000
/** The time in which a process that listens elsewhere may still open its own port. */
const maxIdleOnOtherPort: Duration = 2_500

/**
 * An instance is ready when its health path responds without a server error, and a worker when it has run for a while.
 * A client error is enough, because the path may be a guess, or need data or a host name that it lacks here. Undefined
 * while the instance may still become ready.
 */
export function readinessOf({
  isWorker,
  isImage,
  runningFor,
  response,
  signs,
}: StartUp): Readiness | undefined {
  if (isWorker) return runningFor > workerStart ? { kind: "ready" } : undefined
  if (response) {
    const { status, respondingFor } = response
    if (status < 500) return { kind: "ready" }
    const isStuck =
      signs && (diagnose(signs.log)?.cause || (status < 502 && respondingFor > maxInternalErrors))
    return isStuck || respondingFor > maxWarmUp ? { kind: "failing", status } : undefined
  }
  const sockets = signs?.sockets
  const patience = isImage ? maxIdleOfImage : maxIdle
  const isStuck =
    signs && signs.idleFor > (sockets && listeningProblem(sockets) ? maxIdleOnOtherPort : patience)
  return isStuck || runningFor > maxStart ? { kind: "not-listening", sockets } : undefined
}
