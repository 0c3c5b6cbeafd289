// BuildKit's cache has neither labels nor tags, so a file lists the records that each build has created.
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

export class BuildKitRecords {
  readonly #api: EngineApi
  readonly #file: string | undefined

  /** Without a file, no record is known and none is removed. */
  constructor(api: EngineApi, file: string | undefined) {
    this.#api = api
    this.#file = file
  }

  /** Gives an owner the records that were created since its build began, and removes those that it has stopped using. */
  async claim(owner: string, since: number, signal: AbortSignal): Promise<void> {
    const [owners, records] = [await this.#read(), await this.#list(signal)]
    const { ids = [], builds: earlier = [] } = Object.hasOwn(owners, owner) ? (owners[owner] ?? {}) : {}
    const builds = [...earlier, since].slice(-keptBuilds)
    const own = records.filter(({ id, createdAt }) => createdAt >= since || ids.includes(id))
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

  async #list(signal: AbortSignal) {
    const query = { type: "build-cache" }
    const { BuildCache } = await this.#api.call(Usage, { method: "GET", path: "/system/df", query, signal })
    return (BuildCache ?? [])
      .filter(({ ID }) => /^[a-z0-9]{10,64}$/.test(ID))
      .map(({ ID, CreatedAt, LastUsedAt }) => ({
        id: ID,
        createdAt: Date.parse(CreatedAt),
        usedAt: Date.parse(LastUsedAt ?? CreatedAt),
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
