import { type ServiceSpec, sameDefinition, serviceId } from "../core/model/services.ts"
import type { AgentService } from "../ports/agent.ts"

/** The services of a server without any delay. Like an agent, it restarts one only for a later `appliedAt`. */
export class MemoryServices {
  /** While it is set, every service that should run has failed for this reason. */
  problem: string | undefined
  readonly #services = new Map<
    string,
    { readonly app: string; readonly spec: ServiceSpec; readonly running: ServiceSpec }
  >()

  apply(app: string, spec: ServiceSpec): void {
    const id = serviceId(app, spec)
    const before = this.#services.get(id)?.running
    const running =
      before && spec.hasData && !spec.isPreview && before.appliedAt >= spec.appliedAt ? before : spec
    if (spec.state === "deleted") this.#services.delete(id)
    else this.#services.set(id, { app, spec, running })
  }

  list(): readonly AgentService[] {
    const { problem } = this
    return [...this.#services.values()].map(({ app, spec, running: { definition } }) => ({
      ...{ app, spec, problem, port: 61_200, version: `${definition.version ?? 17}.1` },
      state: spec.state === "stopped" ? "stopped" : problem ? "failed" : "ready",
      isCurrent: sameDefinition(definition, spec.definition),
    }))
  }
}
