/** A child process that replays one case or one chain per message. */
import { errorText } from "../../../src/lib/error-text.ts"
import { installVirtualWorld, inVirtualWorld } from "../virtual/world.ts"
import { type Chain, continueChain, type GoodRow } from "./chain.ts"
import { type CaseRun, type Result, runCase } from "./run-case.ts"

/** The name seeds the randomness, together with the seed. */
export type Task = { readonly name: string; readonly measureMs: number } & (CaseRun | Chain)

export type Row = Result &
  Pick<CaseRun, "users" | "timing" | "seed"> &
  Pick<CaseRun["of"], "name" | "set" | "isBad">

export type ChainReply = { readonly rows: readonly GoodRow[]; readonly cpuSeconds: number }

const maxMs = 72 * 3_600_000

await installVirtualWorld()
process.on("message", async (task: Task) =>
  process.send?.(await ("releases" in task ? replayChain(task) : replayCase(task))),
)

async function replayCase(run: Task & CaseRun): Promise<Row> {
  const { name, measureMs, of, users, timing, seed } = run
  const result = await inVirtualWorld(seed, name, maxMs, () => runCase(run, measureMs)).catch(
    (error: unknown): Result => ({
      outcome: "error",
      how: "no result",
      affected: 0,
      seconds: 0,
      because: errorText(error),
    }),
  )
  return { name: of.name, set: of.set, isBad: of.isBad, users, timing, seed, ...result }
}

async function replayChain(chain: Task & Chain): Promise<ChainReply> {
  const before = process.cpuUsage()
  const rows: GoodRow[] = []
  while (rows.length < chain.releases.length) {
    await inVirtualWorld(chain.seed, `${chain.name} from ${rows.length}`, maxMs, () =>
      continueChain(chain, rows, chain.measureMs),
    ).catch((error: unknown) => {
      const failed = chain.releases[rows.length]
      if (!failed) throw error
      const { position, of, timing } = failed
      rows.push({
        chain: chain.number,
        position,
        name: of.name,
        users: chain.users,
        timing,
        error: errorText(error),
      })
    })
  }
  const { user, system } = process.cpuUsage(before)
  return { rows, cpuSeconds: (user + system) / 1e6 }
}
