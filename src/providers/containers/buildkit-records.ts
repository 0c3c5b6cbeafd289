// BuildKit's cache has neither labels nor tags, so a file lists the records that each build has created.
import { setTimeout } from "node:timers/promises"
import { type Static, Type } from "typebox"
import { Value } from "typebox/value"
import { readJson, writeAtomically } from "../../lib/atomic-file.ts"
import type { EngineApi } from "./engine-api.ts"

const Usage = Type.Object({
  BuildCache: Type.Optional(
    Type.Union([
      Type.Null(),
      Type.Array(
        Type.Object({
          ID: Type.String(),
          Type: Type.Optional(Type.String()),
          InUse: Type.Optional(Type.Boolean()),
          CreatedAt: Type.String(),
          LastUsedAt: Type.Optional(Type.Union([Type.Null(), Type.String()])),
        }),
      ),
    ]),
  ),
})

/** By owner: its records, and the starts of its latest builds, oldest first. */
const Owners = Type.Record(
  Type.String(),
  Type.Object({
    ids: Type.Array(Type.String({ pattern: "^[a-z0-9]{10,64}$" })),
    builds: Type.Array(Type.Number()),
  }),
)
type Owners = Static<typeof Owners>

/** A record stays while one of this many builds has used it. */
const keptBuilds = 3
const idsPerRequest = 100
/** BuildKit releases the records of a build a moment after its end. */
const release = { checks: 10, everyMs: 500 }

type CacheRecord = {
  readonly id: string
  readonly createdAt: number
  readonly usedAt: number
  readonly isInUse: boolean
  /** It holds files that a client has synchronized, as `docker build` does and Immunity never does. */
  readonly isFromClient: boolean
}

export class BuildKitRecords {
  readonly #api: EngineApi
  readonly #file: string | undefined

  /** Without a file, no record is known and none is removed. */
  constructor(api: EngineApi, file: string | undefined) {
    this.#api = api
    this.#file = file
  }

  /** Gives an owner the records of its build that has just ended, and removes those that it has stopped using. */
  async claim(owner: string, since: number, signal: AbortSignal): Promise<void> {
    const [owners, records] = [await this.#read(), await this.#listOnceReleased(since, signal)]
    const { ids = [], builds: earlier = [] } = Object.hasOwn(owners, owner) ? (owners[owner] ?? {}) : {}
    const builds = [...earlier, since].slice(-keptBuilds)
    const owned = new Set([...ids, ...createdByBuild(records, since).map(({ id }) => id)])
    const own = records.filter(({ id }) => owned.has(id))
    await this.#write({ ...owners, [owner]: { ids: own.map(({ id }) => id), builds } })
    const [oldest = since] = builds
    await this.#prune(
      own.flatMap(({ id, usedAt }) => (usedAt < oldest ? id : [])),
      signal,
    )
  }

  /** Returns the number of records that were removed. One that another's record builds on stays listed. */
  async remove(isMeant: (owner: string) => boolean, signal: AbortSignal): Promise<number> {
    const owners = Object.entries(await this.#read())
    const ids = owners.flatMap(([owner, { ids }]) => (isMeant(owner) ? ids : []))
    if (ids.length === 0) return 0
    await this.#prune(ids, signal)
    const left = new Set((await this.#list(signal)).map(({ id }) => id))
    const remaining = owners.map(
      ([owner, one]) => [owner, { ...one, ids: one.ids.filter((id) => left.has(id)) }] as const,
    )
    await this.#write(Object.fromEntries(remaining.filter(([, one]) => one.ids.length > 0)))
    return ids.filter((id) => !left.has(id)).length
  }

  /** The filter is a regular expression. An empty one would remove everybody's cache. */
  async #prune(ids: readonly string[], signal: AbortSignal): Promise<void> {
    for (let at = 0; at < ids.length; at += idsPerRequest) {
      const filters = JSON.stringify({ id: [ids.slice(at, at + idsPerRequest).join("|")] })
      await this.#api.send({ method: "POST", path: "/build/prune", query: { all: "true", filters }, signal })
    }
  }

  async #listOnceReleased(since: number, signal: AbortSignal): Promise<readonly CacheRecord[]> {
    for (let check = 1; ; check++) {
      const records = await this.#list(signal)
      const isReleased = !records.some(({ createdAt, isInUse }) => createdAt >= since && isInUse)
      if (isReleased || check === release.checks) return records
      await setTimeout(release.everyMs, undefined, { signal })
    }
  }

  async #list(signal: AbortSignal): Promise<readonly CacheRecord[]> {
    const query = { type: "build-cache" }
    const { BuildCache } = await this.#api.call(Usage, { method: "GET", path: "/system/df", query, signal })
    return (BuildCache ?? [])
      .filter(({ ID }) => /^[a-z0-9]{10,64}$/.test(ID))
      .map(({ ID, Type: type, InUse, CreatedAt, LastUsedAt }) => ({
        id: ID,
        createdAt: Date.parse(CreatedAt),
        usedAt: Date.parse(LastUsedAt ?? CreatedAt),
        isInUse: InUse === true,
        isFromClient: type === "source.local",
      }))
  }

  async #read(): Promise<Owners> {
    const stored = this.#file && (await readJson(this.#file).catch(() => undefined))
    return Value.Check(Owners, stored) ? stored : {}
  }

  async #write(owners: Owners): Promise<void> {
    if (this.#file) await writeAtomically(this.#file, JSON.stringify(owners))
  }
}

/**
 * A record does not name its build. A build that is still running holds its records, and one of the server's owner that
 * has ended meanwhile has used files from a client. Its records cannot be told from ours, so none is claimed then.
 */
function createdByBuild(records: readonly CacheRecord[], since: number): readonly CacheRecord[] {
  if (records.some(({ isFromClient, usedAt }) => isFromClient && usedAt >= since)) return []
  return records.filter(({ createdAt, isInUse }) => createdAt >= since && !isInUse)
}
