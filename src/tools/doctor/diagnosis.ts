/** The result of one check. `next` is the remedy where it found a problem. */
export type Diagnosis = {
  readonly about: string
  readonly state: "well" | "note" | "problem" | "unknown"
  readonly says: string
  readonly next?: string | undefined
}
