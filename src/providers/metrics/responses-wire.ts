import type { Observation } from "../../core/model/measurement.ts"
import type { MirroredRequest } from "../../core/responses/copied.ts"

/** Messages between the control plane and the process that compares responses. */
export type ToComparer = { readonly id: number; readonly compare: ToCompare }

export type FromComparer = { readonly id: number } & (
  | { readonly seen: Observation }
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
