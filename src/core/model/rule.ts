/** One way in which a release can be worse. */
export type Rule = {
  /** The name under which an operator accepts it. */
  readonly path: string
  /** With the default decision table, a `failure` rolls back. A `change` may be intended, and halts. */
  readonly severity: "failure" | "change"
  /** Its findings name an endpoint, as those of all rules about responses do. */
  readonly isPerEndpoint?: boolean
  /** Its row in the manual. */
  readonly finds: string
}
