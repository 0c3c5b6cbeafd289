import type { Calls } from "../../core/responses/body-traits.ts"
import type { Traits } from "../../core/responses/traits.ts"
import type { RequestSummary, ResponseSummary } from "../http/summaries.ts"

/** A response on its way to the inspector's thread. */
export type Sample = Calls & {
  readonly request: RequestSummary
  readonly response: ResponseSummary
  /** As it was sent, perhaps compressed. Undefined if it is not examined or too large. */
  readonly body: Uint8Array | undefined
  readonly signals: { readonly content: boolean; readonly protection: boolean }
}

/** Each part is undefined or empty if it was not examined. */
export type SampleTraits = {
  /** One entry, or one for each procedure of a batch. */
  readonly content: readonly Traits[]
  readonly protection: Traits | undefined
}

/** The largest body that is examined, before and after decompression. */
export const maxBodyBytes = 2 ** 20
