import { type Readable, Transform } from "node:stream"
import type { Digest, ServerName } from "../../core/model/ids.ts"
import type { Duration } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Agent, AgentResult } from "../../ports/agent.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Fence } from "../../ports/router.ts"
import type { Dependencies } from "../dependencies.ts"

/** Limits for one transfer between servers, in milliseconds: in total, and without a byte. */
const patience = 1_800_000
const stalled = 30_000
/**
 * Limits after the last byte: the server unpacks and checks an image, or fetches its layers from elsewhere.
 */
const settling = 300_000
const fetching = 900_000

type Needs = Pick<Dependencies, "agents" | "pace" | "clock" | "log">

/**
 * Copies an artifact to a server that needs it, from any server that has it. Simultaneous requests share one
 * transfer; the next turn retries one that failed.
 */
export class ArtifactTransfer {
  readonly #needs: Needs
  readonly #underWay = new Map<string, Promise<void>>()

  constructor(needs: Needs) {
    this.#needs = needs
  }

  /** Does nothing with a single server. Throws if no reachable server has the artifact. */
  async bring(fence: () => Fence, digest: Digest, to: Agent, signal: AbortSignal): Promise<void> {
    if (this.#needs.agents.size === 1 || !to.putArtifact) return
    const journey = `${to.server} ${digest}`
    const known = this.#underWay.get(journey)
    if (known) return known
    const mine = bring(this.#needs, fence, digest, to, signal).finally(() => this.#underWay.delete(journey))
    this.#underWay.set(journey, mine)
    return mine
  }
}

async function bring(
  { agents, pace, clock, log }: Needs,
  fence: () => Fence,
  digest: Digest,
  to: Agent,
  signal: AbortSignal,
): Promise<void> {
  const callTimeout = () => AbortSignal.any([signal, AbortSignal.timeout(pace.call)])
  if (await to.hasArtifact?.(digest, callTimeout())) return
  const from = await findHolder(agents, digest, to.server, callTimeout)
  if (!from)
    throw new Error(
      `no reachable server has the artifact ${digest.slice(0, 19)}; push a new commit to rebuild it`,
    )
  const lean = await journey(clock, fence, digest, { from, to, lean: true }, signal)
  if (lean === undefined || lean.kind === "done") return
  if (lean.code !== "not-fetched") throw new Error(lean.because)
  log.warn({ server: to.server, digest }, `${lean.because}; copying the artifact from ${from.server} instead`)
  try {
    const whole = await journey(clock, fence, digest, { from, to, lean: false }, signal)
    if (whole?.kind === "refused") throw new Error(whole.because)
  } catch (error) {
    throw new Error(`${lean.because}; copying from ${from.server} also failed: ${errorText(error)}`)
  }
}

async function journey(
  clock: Clock,
  fence: () => Fence,
  digest: Digest,
  { from, to, lean }: { readonly from: Agent; readonly to: Agent; readonly lean: boolean },
  signal: AbortSignal,
): Promise<AgentResult | undefined> {
  const ending = new AbortController()
  const limit = AbortSignal.any([signal, ending.signal, AbortSignal.timeout(patience)])
  const tar = await from.getArtifact?.(digest, limit, lean)
  if (!tar)
    throw new Error(`${from.server} does not transfer artifacts; use the same --compute on all servers`)
  const watched = watch(clock, tar, lean ? fetching : settling, (because) => ending.abort(new Error(because)))
  try {
    return await to.putArtifact?.(fence(), digest, watched.tar, limit)
  } finally {
    watched.end()
    tar.destroy()
  }
}

async function findHolder(
  agents: Needs["agents"],
  digest: Digest,
  butNot: ServerName,
  callTimeout: () => AbortSignal,
): Promise<Agent | undefined> {
  const others = [...agents.values()].filter(({ server }) => server !== butNot)
  const have = await Promise.all(
    others.map((agent) => agent.hasArtifact?.(digest, callTimeout()).catch(() => false) ?? false),
  )
  return others.find((_, at) => have[at])
}

/** Passes the bytes on; calls `stop` with a sentence when none came for too long. */
function watch(clock: Clock, tar: Readable, settled: Duration, stop: (because: string) => void) {
  let [last, isThere, isOver] = [clock.mono(), false, false]
  const meter = new Transform({
    transform(chunk: Uint8Array, _encoding, done) {
      last = clock.mono()
      done(null, chunk)
    },
    flush(done) {
      last = clock.mono()
      isThere = true
      done()
    },
  })
  tar.on("error", (error) => meter.destroy(error))
  const poll = async (): Promise<void> => {
    while (!isOver) {
      await clock.sleep(1_000)
      const late = clock.mono() - last
      if (!isThere && late > stalled)
        stop(`the artifact transfer stalled for ${stalled / 1_000}s and will be retried`)
      if (isThere && late > settled)
        stop(`the server did not confirm the transferred artifact within ${settled / 1_000}s`)
    }
  }
  void poll()
  const end = () => {
    isOver = true
  }
  return { tar: tar.pipe(meter), end }
}
