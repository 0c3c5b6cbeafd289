import { type DataProof, type ServiceSpec, sameDefinition, serviceId } from "../core/model/services.ts"
import type { AgentService } from "../ports/agent.ts"

/** The services of a server without any delay. Like an agent, it restarts one only for a later `appliedAt`. */
export class MemoryServices {
  /** While it is set, every service that should run has failed for this reason. */
  problem: string | undefined
  /** While it is set, no release can use a Compose service as it runs. */
  conflict: { readonly because: string; readonly advice: string } | undefined
  /** Of the storage that waits for the control plane, and of the storage in use. They are those of the region `prod`. */
  offered: DataProof | undefined
  proof: DataProof | undefined
  readonly #services = new Map<
    string,
    { readonly app: string; readonly spec: ServiceSpec; readonly running: ServiceSpec }
  >()

  apply(app: string, { inputs: _, ...spec }: ServiceSpec): void {
    const id = serviceId(app, spec)
    const before = this.#services.get(id)?.running
    const running =
      before && spec.hasData && !spec.isPreview && before.appliedAt >= spec.appliedAt ? before : spec
    if (spec.dataSwitch?.step === "switching" && spec.dataSwitch.offeredAt === this.offered?.at)
      [this.proof, this.offered] = [this.offered, undefined]
    if (spec.state === "deleted") this.#services.delete(id)
    else this.#services.set(id, { app, spec, running })
  }

  /** Gives a region's services to another region, stopped. */
  move(app: string, from: string, to: string): void {
    for (const [id, known] of [...this.#services]) {
      if (known.app !== app || known.spec.region !== from) continue
      const spec = { ...known.spec, region: to, state: "stopped" } as const
      this.#services.delete(id)
      this.#services.set(serviceId(app, spec), { ...known, spec })
    }
  }

  list(): readonly AgentService[] {
    const { problem, proof, offered } = this
    return [...this.#services.values()].map(({ app, spec, running: { definition } }) => ({
      ...{ app, spec, problem, port: 61_200, version: `${definition.version ?? 17}.1` },
      ...(spec.region === "prod" && { proof, offered }),
      ...(spec.source && { compared: { release: spec.source.release, conflict: this.conflict } }),
      state: spec.state === "stopped" ? "stopped" : problem ? "failed" : "ready",
      isCurrent: sameDefinition(definition, spec.definition),
    }))
  }
}
