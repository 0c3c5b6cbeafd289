import { randomUUID } from "node:crypto"
import type { AppName } from "../core/model/ids.ts"
import type { AgentChanges, Observed } from "../ports/agent.ts"

/** Remembers the last observation of each application, and so knows which changed since a mark. */
export class Changes {
  readonly #life = randomUUID().slice(0, 8)
  readonly #last = new Map<AppName, string>()
  /** The number of the poll in which each application last changed. */
  readonly #changedIn = new Map<AppName, number>()
  #observations = 0

  /** The change count when this mark was given; NaN for a mark of an earlier process. */
  countAt(mark: string | undefined): number {
    const [life, , count] = (mark ?? "").split(" ")
    return life === this.#life ? Number(count) : Number.NaN
  }

  /** `count` is the change count before the observation; the next poll passes it back in its mark. */
  since(mark: string | undefined, seen: Observed, count: number): AgentChanges {
    this.#observations++
    const current = essence(seen)
    for (const app of new Set([...current.keys(), ...this.#last.keys()])) {
      const essential = current.get(app) ?? ""
      if (this.#last.get(app) === essential) continue
      this.#last.set(app, essential)
      this.#changedIn.set(app, this.#observations)
    }
    const reported = { mark: `${this.#life} ${this.#observations} ${count}` }
    const [life, observation] = (mark ?? "").split(" ")
    if (life !== this.#life) return { ...reported, changed: "all" }
    const changed = [...this.#changedIn].flatMap(([app, when]) => (when > Number(observation) ? [app] : []))
    return { ...reported, changed }
  }
}

/**
 * The facts about each application that decisions can depend on, without values that differ in every poll.
 */
function essence({
  instances,
  groups = [],
  services = [],
  dataFolders = [],
  unkeptFiles = [],
  lostArtifacts = [],
  interventions = [],
  jobs,
  backups,
  router,
  routerProblem,
  engineProblem,
}: Observed): ReadonlyMap<AppName, string> {
  const found = new Map<AppName, string>()
  const add = (app: AppName, what: unknown): void =>
    void found.set(app, `${found.get(app) ?? ""}${JSON.stringify(what)}`)
  for (const {
    app,
    id,
    state,
    address,
    exit,
    differences,
    warnings,
    crashes,
    leaving,
    lacksConnections,
  } of instances)
    add(app, [id, state, address, exit, differences, warnings, crashes, leaving, lacksConnections])
  for (const one of [...groups, ...services, ...dataFolders, ...unkeptFiles, ...lostArtifacts])
    add(one.app, one)
  for (const { app, cause, count } of interventions) add(app, [cause, count])
  for (const { app, id, state, outcome, queued } of jobs) add(app, [id, state, outcome, queued])
  for (const [app, { epoch, routes, unserved }] of Object.entries(router?.apps ?? {}))
    add(app, [epoch, routes, unserved, routerProblem])
  if (engineProblem) for (const app of found.keys()) add(app, engineProblem)
  if (backups) for (const app of found.keys()) add(app, [backups.since, backups.backup, backups.verification])
  return found
}
