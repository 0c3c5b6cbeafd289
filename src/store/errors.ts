import type { AppName } from "../core/model/ids.ts"

/** Another process has this SQLite store open for writing; only one may. */
export class StoreInUse extends Error {
  override readonly name = "StoreInUse"
  readonly path: string

  constructor(path: string, holder: number | undefined) {
    const who = holder === undefined ? "another process" : `process ${holder}`
    super(
      `the store ${path} is already open for writing by ${who}, and only one control plane can write to it. ` +
        "Stop the other one, or use a separate data directory.",
    )
    this.path = path
  }
}

/** A newer version wrote the store, with tables that this version does not know. */
export class StoreTooNew extends Error {
  override readonly name = "StoreTooNew"

  constructor(path: string, found: number, known: number) {
    super(
      `the store ${path} has schema ${found}, but this version supports schemas up to ${known}: ` +
        "a newer version wrote it. Start that version again; nothing was changed.",
    )
  }
}

/** The place where a stream differs from its record. */
export type Damage = {
  readonly stream: AppName | undefined
  /** Undefined when the damage cannot be tied to one event. */
  readonly version: number | undefined
  readonly because: string
}

/** The stored data cannot be trusted. Nothing may act on it; it can still be opened read-only. */
export class StoreDamaged extends Error {
  override readonly name = "StoreDamaged"
  readonly damage: Damage

  constructor(path: string, damage: Damage) {
    super(
      `the store ${path} is damaged${where(damage)}: ${damage.because}. All changes are suspended. ` +
        "Restore it from a backup; until then it is read-only, and running instances are unaffected.",
    )
    this.damage = damage
  }
}

/** The database is unreachable or timed out. The last write may still take effect. */
export class StoreUnreachable extends Error {
  override readonly name = "StoreUnreachable"

  constructor(path: string, because: string, cause: unknown) {
    super(
      `the store ${path} cannot be reached: ${because}. Running instances are unaffected; changes resume when it is reachable.`,
      { cause },
    )
  }
}

/** A write to a store that was opened read-only. */
export class StoreReadOnly extends Error {
  override readonly name = "StoreReadOnly"

  constructor(path: string) {
    super(`the store ${path} is open read-only: nothing was written.`)
  }
}

/**
 * The disk failed during a write. After a failed fsync the kernel may have dropped data, so the process must
 * end and open the store again.
 */
export class StoreFailed extends Error {
  override readonly name = "StoreFailed"

  constructor(path: string, because: string) {
    super(
      `disk error in the store ${path}: ${because}. This process cannot continue: ` +
        "check the disk, then restart; the store is verified at startup.",
    )
  }
}

function where({ stream, version }: Damage): string {
  if (stream === undefined) return ""
  return version === undefined ? ` in ${stream}` : ` at version ${version} of ${stream}`
}
