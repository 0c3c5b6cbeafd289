import type { Observed } from "../../src/ports/agent.ts"

type State = Observed["instances"][number]["state"]

/** The instance states reported to a control plane, each with the time since which it is unchanged. */
export class ObservedStates {
  readonly #reported = new Map<
    string,
    { readonly app: string; readonly state: State; readonly since: number }
  >()

  /** `apps`: the applications that the observation covers; the knowledge of others stays. */
  record(apps: readonly string[], observed: Observed, now: number): void {
    const seen = new Set(observed.instances.map(({ id }) => id))
    for (const [id, { app }] of [...this.#reported])
      if (apps.includes(app) && !seen.has(id)) this.#reported.delete(id)
    for (const { id, app, state } of observed.instances)
      if (this.#reported.get(id)?.state !== state) this.#reported.set(id, { app, state, since: now })
  }

  /** The state of an instance if it is unchanged since `before` or longer; otherwise undefined. */
  stateOf(id: string, before: number): State | undefined {
    const reported = this.#reported.get(id)
    return reported && reported.since <= before ? reported.state : undefined
  }
}
