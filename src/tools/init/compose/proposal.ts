import type { Declaration } from "../../../config/compose/schema.ts"

export type Role = Declaration["role"]

/** A command in a service's image, the service's own command, or the start of a group. */
export type Release = { readonly service: string; readonly run?: string } | "atStart"

/** What `init` proposes to record about the Compose files. */
export type Proposal = {
  readonly files: readonly string[]
  readonly services: Readonly<Record<string, Declaration>>
  /** The service that gets the requests for the front page. Absent: none does. */
  readonly entry: string | undefined
  readonly release: Release | undefined
  /** Guesses, of which the trial takes one only if the database has no tables otherwise. */
  readonly otherReleases: readonly Release[]
  /** The owner or the Compose file has named the release command, so a failure does not remove it. */
  readonly isReleaseDeclared: boolean
  /** Why two copies must not run at the same time. */
  readonly singletonBecause: string | undefined
  /** Values for the variables in images, paths and limits. */
  readonly buildEnv: Readonly<Record<string, string>>
  /** The trial has found a database in a data folder. */
  readonly hasSqlite?: boolean | undefined
  /** The application does not start while the values that only its owner has are unset. */
  readonly needsStandIns?: boolean | undefined
}

export const withDeclaration = (
  proposal: Proposal,
  name: string,
  change: Partial<Declaration>,
): Proposal => ({
  ...proposal,
  services: { ...proposal.services, [name]: { role: "none", ...proposal.services[name], ...change } },
})

export const withData = (proposal: Proposal, name: string, path: string | { file: string }): Proposal =>
  withDeclaration(proposal, name, { data: [...(proposal.services[name]?.data ?? []), path] })
