import { readdirSync, readFileSync } from "node:fs"
import { mkdir, rm } from "node:fs/promises"
import { join } from "node:path"
import type { MemberRules } from "../../../core/model/compose/start-order.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { Duration, Instant } from "../../../core/model/time.ts"
import type { Exit } from "../../../core/state/events.ts"
import { writeAtomically } from "../../../lib/atomic-file.ts"
import type { DataLink, ImageHealthCheck } from "../../../ports/containers.ts"
import type { GroupPlace } from "../../../ports/group-engine.ts"

/** One container of a group. */
export type Member = MemberRules & {
  /** Its name in the engine. */
  readonly container: string
  readonly image: Digest
  readonly check?: ImageHealthCheck | undefined
  /** It is healthy only once it listens: at all of these ports, or anywhere if there are none. */
  readonly listens?: readonly number[] | undefined
  readonly memory?: number | undefined
  readonly stopGrace?: Duration | undefined
  /** Present if users' files may end up outside its data folders. */
  readonly layer?:
    | {
        readonly mounted: readonly string[]
        readonly links: readonly DataLink[]
        /** Its writable copies of committed folders. */
        readonly copies: readonly { readonly source: string; readonly target: string }[]
      }
    | undefined
}

/** Everything that a later agent needs to go on with a group. The engine has the containers' settings. */
export type GroupRecord = GroupPlace & {
  readonly digest: Digest
  /** `web` receives traffic. A `start` is a task that succeeds once the containers of a `web` group are healthy. */
  readonly kind: "web" | "worker" | "command" | "start"
  readonly members: readonly Member[]
  /** The container that the router calls, and its port. */
  readonly entry: { readonly name: string; readonly port: number }
  readonly hasSession: boolean
  readonly warnings: readonly string[]
  readonly createdAt: Instant
  /** In `creating`, no container has run yet. In `leaving`, only its removal is left. */
  readonly phase: "creating" | "starting" | "ready" | "ended" | "leaving"
  /** It has been ready, so it may have had users. */
  readonly wasReady?: true | undefined
  /** Set before the containers are stopped. `name` is the one at fault. */
  readonly end?: { readonly exit: Exit; readonly name?: string | undefined } | undefined
}

/** Beside the specs of single containers, so that one look tells whether an agent uses its engine. */
export const groupSuffix = ".group.json"

export class GroupRecords {
  readonly #folder: string

  constructor(dir: string) {
    this.#folder = join(dir, "containers")
  }

  all(): readonly GroupRecord[] {
    try {
      return readdirSync(this.#folder)
        .filter((name) => name.endsWith(groupSuffix))
        .map((name) => JSON.parse(readFileSync(join(this.#folder, name), "utf8")) as GroupRecord)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return []
      throw error
    }
  }

  async save(record: GroupRecord): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    const file = join(this.#folder, record.about.instance + groupSuffix)
    await writeAtomically(file, JSON.stringify(record), { sync: "file", mode: 0o600 })
  }

  forget(id: string): Promise<void> {
    return rm(join(this.#folder, id + groupSuffix), { force: true })
  }
}
