import type { Observation } from "../../core/model/measurement.ts"
import type { MirroredRequest } from "../../core/responses/copied.ts"
import type { Probe } from "../../core/responses/probe.ts"
import type { ProbeRequest } from "../../ports/prober.ts"

/** Messages between the control plane and the process that sends paired requests. */
export type ToSender = { readonly id: number } & Work

/** A round of response comparison, or one request of a rehearsal. */
export type Work = { readonly compare: ToCompare } | { readonly probe: ProbeRequest }

export type FromSender = { readonly id: number } & (
  | { readonly seen: Observation | Probe }
  | { readonly because: string }
)

export type ToCompare = {
  readonly app: string
  /** Addresses by instance. */
  readonly candidates: Readonly<Record<string, string>>
  readonly stable: Readonly<Record<string, string>>
  readonly requests: readonly RequestToRepeat[]
}

export type RequestToRepeat = Omit<MirroredRequest, "at">
