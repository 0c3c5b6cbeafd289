import { join } from "node:path"
import type { Rollout } from "../../../src/core/state/rollout.ts"
import type { StoredEvent } from "../../../src/ports/journal.ts"
import { sleep } from "../../../src/testing/wait.ts"
import { type TrackerCase, trackerSourceOf } from "../../incidents/tracker-case.ts"
import { TrackerTraffic } from "../../incidents/tracker-traffic.ts"
import { app, type ControlPlane, port, startControlPlane } from "../control-plane.ts"
import { Repository } from "../repository.ts"
import { outcomeOf } from "../rollout.ts"
import { filesIn } from "../virtual/modules.ts"

/** The state that all instances and releases share. `failing` names the dependencies that are down. */
type Database = {
  readonly sessions: Map<string, unknown>
  readonly tickets: Map<number, unknown>
  readonly failing: Set<string>
}

/** The tracker in production, with its users. */
export interface Deployment extends AsyncDisposable {
  readonly plane: ControlPlane
  readonly traffic: TrackerTraffic
  readonly database: Database
  /** Adds the case's patch to those of the earlier commits. */
  push(of: TrackerCase): Promise<Release>
}

export interface Release {
  readonly pushedAt: number
  /** Undefined until the commit is built. */
  rollout(): Rollout | undefined
  /** The events since the push. */
  events(): readonly StoredEvent[]
}

/** The file that `immunity init` writes, without the sandbox and the rehearsal, behind a load balancer. */
const config = `version: 1
app: ${app}
start: node server.js
run: { config: env, keepFor: 1h }
regions:
  - { name: production, listen: ${port}, size: 2, trustedProxies: [127.0.0.1], sticky: sessions }
`

/** Deploys the first release, and returns after it has succeeded and has been used for `historyMs`. */
export async function deploy(users: number, historyMs: number, measureMs: number): Promise<Deployment> {
  const repository = new Repository()
  const files = filesIn(join(import.meta.dirname, "../../incidents/tracker"))
  repository.commit("Add the tracker", { ...files, "immunity.yaml": config })
  const database: Database = { sessions: new Map(), tickets: new Map(), failing: new Set() }
  const plane = await startControlPlane(
    repository,
    (commit) => ({
      files: repository.filesOf(commit),
      entry: "server.js",
      imports: () => ({ "./database.js": { database } }),
    }),
    { measureMs, pollsSlowly: true },
  )
  await sleep(30_000)
  const traffic = new TrackerTraffic(port, users)
  const [first] = await Promise.all([outcomeOf(plane, 1), sleep(historyMs)])
  if (first !== "succeeded") throw new Error(`the first release ended as ${first}: ${plane.sentence()}`)

  const commits: TrackerCase[] = []
  return {
    plane,
    traffic,
    database,
    async push(of) {
      commits.push(of)
      repository.commit(of.name, { "change.js": trackerSourceOf(commits) })
      const [commit, earlier] = [await repository.head(), plane.events.length]
      return {
        pushedAt: Date.now(),
        rollout: () => Object.values(plane.state().rollouts).find((rollout) => rollout?.release === commit),
        events: () => plane.events.slice(earlier),
      }
    },
    [Symbol.asyncDispose]: () => plane[Symbol.asyncDispose](),
  }
}
