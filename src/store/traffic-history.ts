import type { Instant } from "../core/model/time.ts"
import type { Clock } from "../ports/clock.ts"
import { type TrafficHistory, trafficRetention } from "../ports/traffic-history.ts"
import type { Dialect } from "./dialect.ts"

const hour = 3_600_000
const prefixAt = (at: Instant): string => `traffic/${String(Math.floor(at / hour)).padStart(8, "0")}`
const usageKey = (app: string, region: string): string => `usage/1/${app}/${region}`

/**
 * One row of `meta` per application, kind of point and hour, and one per usage record. A new table would stop older versions from opening the
 * store.
 */
export function sqlTrafficHistory({ db }: Dialect, clock: Clock): TrafficHistory {
  async function add(byName: ReadonlyMap<string, readonly object[]>): Promise<void> {
    const prefix = prefixAt(clock.now())
    // Rows are locked in one order, so that two control planes cannot deadlock during a takeover.
    const rows = [...byName.keys()].sort().map((name) => ({
      key: `${prefix}/${name}`,
      value: (byName.get(name) ?? []).map((point) => `${JSON.stringify(point)}\n`).join(""),
    }))
    await db
      .insertInto("meta")
      .values(rows)
      .onConflict((conflict) =>
        conflict
          .column("key")
          .doUpdateSet((eb) => ({ value: eb("meta.value", "||", eb.ref("excluded.value")) })),
      )
      .execute()
  }
  async function read<Point extends { readonly at: Instant }>(name: string): Promise<readonly Point[]> {
    const since = clock.now() - trafficRetention
    const keys = Array.from(
      { length: trafficRetention / hour + 1 },
      (_, i) => `${prefixAt(since + i * hour)}/${name}`,
    )
    const rows = await db.selectFrom("meta").select("value").where("key", "in", keys).execute()
    return rows
      .flatMap(({ value }) => value.split("\n").slice(0, -1))
      .map((line): Point => JSON.parse(line))
      .filter(({ at }) => at > since)
      .sort((a, b) => a.at - b.at)
  }
  return {
    add,
    read,
    addProcesses: (app, points) => add(new Map([[`${app}/processes`, points]])),
    readProcesses: (app) => read(`${app}/processes`),
    async saveUsage(app, region, record) {
      const key = usageKey(app, region)
      if (!record) return void (await db.deleteFrom("meta").where("key", "=", key).execute())
      const value = JSON.stringify(record)
      await db
        .insertInto("meta")
        .values({ key, value })
        .onConflict((conflict) => conflict.column("key").doUpdateSet({ value }))
        .execute()
    },
    async readUsage(app, region) {
      const query = db.selectFrom("meta").select("value").where("key", "=", usageKey(app, region))
      const row = await query.executeTakeFirst()
      return row && JSON.parse(row.value)
    },
    async prune() {
      await db
        .deleteFrom("meta")
        .where("key", "like", "traffic/%")
        .where("key", "<", prefixAt(clock.now() - trafficRetention))
        .execute()
    },
  }
}
