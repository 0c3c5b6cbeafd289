import { canonicalJson } from "../core/model/canonical-json.ts"
import type { Clock } from "../ports/clock.ts"
import type { CommandQueue, QueuedCommand } from "../ports/command-queue.ts"
import type { Dialect } from "./dialect.ts"

/** Commands with unclaimed results are deleted after this time. */
const keptFor = 10 * 60_000

export function sqlCommandQueue({ db }: Dialect, clock: Clock): CommandQueue {
  return {
    async leave({ id, app, command, by }) {
      await db
        .deleteFrom("order")
        .where("at", "<", clock.now() - keptFor)
        .execute()
      await db
        .insertInto("order")
        .values({ id, app, command: canonicalJson(command), by, at: clock.now(), answer: null })
        .onConflict((conflict) => conflict.doNothing())
        .execute()
    },
    async waiting(limit) {
      const rows = await db
        .selectFrom("order")
        .select(["id", "app", "command", "by"])
        .where("answer", "is", null)
        .orderBy("at")
        .orderBy("id")
        .limit(limit)
        .execute()
      return rows.map((row) => ({ ...row, command: JSON.parse(row.command) as QueuedCommand["command"] }))
    },
    async respond(id, response) {
      await db
        .updateTable("order")
        .set({ answer: canonicalJson(response) })
        .where("id", "=", id)
        .execute()
    },
    async take(id) {
      const row = await db.selectFrom("order").select("answer").where("id", "=", id).executeTakeFirst()
      if (row?.answer === null || row === undefined) return undefined
      await db.deleteFrom("order").where("id", "=", id).execute()
      return JSON.parse(row.answer)
    },
  }
}
