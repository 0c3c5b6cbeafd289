import type { NumberedMigration, SourceModel } from "./source.ts"

/** The content of a database, reduced to the migrations that it has had. Each change makes a new one. */
export type Content = { readonly migrations: readonly NumberedMigration[] }

const empty: Content = { migrations: [] }

/** The database of each region of a world's only application. */
export class Databases {
  readonly #contents = new Map<string, Content>()
  readonly #source: SourceModel

  constructor(source: SourceModel) {
    this.#source = source
  }

  contentOf(region: string): Content {
    return this.#contents.get(region) ?? empty
  }

  isEmpty(region: string): boolean {
    return this.contentOf(region) === empty
  }

  replace(region: string, { migrations }: Content): void {
    this.#contents.set(region, { migrations })
  }

  /** The migrations of a release that the region's database lacks. */
  pending(region: string, release: string): readonly NumberedMigration[] {
    const { migrations } = this.contentOf(region)
    return this.#source
      .migrationsOf(release)
      .filter((one) => !migrations.some(({ commit }) => commit === one.commit))
  }

  /** Runs a release command in one transaction, and returns whether it succeeded. */
  migrate(region: string, release: string): boolean {
    const pending = this.pending(region, release)
    if (pending.some(({ kind }) => kind === "failing")) return false
    if (pending.length > 0)
      this.replace(region, { migrations: [...this.contentOf(region).migrations, ...pending] })
    return true
  }
}
