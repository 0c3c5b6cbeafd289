export type Change = "unique" | "required" | "rename" | "update" | "cascade" | "rewrite" | "good"

/** A shop with users and orders. `GET /` lists the newest orders, and `POST /notes` adds one with that note. */
export type Framework = {
  readonly name: string
  /** Files that must exist on this machine. */
  readonly needs: readonly string[]
  /** Copies the libraries into the repository, because an instance's user may be unable to read their folder. */
  readonly vendor?: (repository: string) => void
  readonly sources: Readonly<Record<string, string>>
  readonly start: string
  readonly migrate: string
  /** The file of the second migration. Each commit replaces it, as the fix of a halted release would. */
  readonly migration: (change: Change) => Readonly<Record<string, string>>
  /** The file of a third migration, which adds a table, columns and an index. */
  readonly additive: Readonly<Record<string, string>>
}
