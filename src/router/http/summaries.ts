/** `lower`: the name in lower case. */
export type HeaderField = { readonly lower: string; readonly value: string }

/** The parts of a request that are examined, whether the router forwarded it or a rehearsal sent it. */
export type RequestSummary = {
  readonly method: string
  readonly target: string
  readonly host: string | undefined
  readonly headers: readonly HeaderField[]
}

export type ResponseSummary = { readonly status: number; readonly headers: readonly HeaderField[] }
