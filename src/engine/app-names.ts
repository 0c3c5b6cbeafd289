import type { AppName } from "../core/model/ids.ts"

/** The names of renamed applications. An application's first name is its identifier, and no name is ever given up. */
export class AppNames {
  readonly #byIdentifier = new Map<AppName, readonly AppName[]>()
  readonly #identifiers = new Map<AppName, AppName>()
  readonly #exists: (app: AppName) => boolean

  constructor(exists: (app: AppName) => boolean) {
    this.#exists = exists
  }

  /** `names`: as in the application's state. */
  record(app: AppName, names: readonly AppName[]): void {
    this.#byIdentifier.set(app, names)
    for (const name of names) if (!this.#identifiers.has(name)) this.#identifiers.set(name, app)
  }

  /** The identifier of the application that has or had this name; for an unused name, that name. */
  identify(name: string): AppName {
    return this.#exists(name) ? name : (this.#identifiers.get(name) ?? name)
  }

  /** All names of the application that has or had this one, beginning with its identifier. */
  readonly of = (name: AppName): readonly AppName[] => this.#byIdentifier.get(this.identify(name)) ?? [name]

  present(app: AppName): AppName {
    return this.#byIdentifier.get(app)?.at(-1) ?? app
  }

  belongsToAnother(app: AppName, name: AppName): boolean {
    const owner = this.identify(name)
    return owner !== app && this.#exists(owner)
  }

  /** The names of each renamed application. */
  get all(): readonly (readonly AppName[])[] {
    return [...this.#byIdentifier.values()]
  }
}
