import { setTimeout as sleep } from "node:timers/promises"
import { connect } from "./database.ts"
import { type Fault, recountStock } from "./faults.ts"
import { Redis } from "./redis.ts"

/** Confirms the orders that checkout has queued, until SIGTERM. */
export async function work(fault: Fault | undefined): Promise<void> {
  const [database, redis] = [connect({ max: 1 }), new Redis(Number(process.env.REDIS_PORT))]
  let isStopping = false
  process.once("SIGTERM", () => {
    isStopping = true
  })
  while (!isStopping) {
    try {
      const order = await redis.send("LPOP", "jobs")
      if (order === undefined) await sleep(500)
      else await confirm(order)
    } catch (error) {
      console.error(error)
      await sleep(100)
    }
  }
  process.exit(0)

  async function confirm(order: string): Promise<void> {
    if (fault === "failing-jobs") throw new TypeError(`cannot render the receipt of order ${order}`)
    if (fault === "locking-job") await recountStock()
    await database.query("update orders set is_confirmed = true where id = $1", [order])
  }
}
