import { existsSync } from "node:fs"
import { readLog } from "../../agent/logs/log-file.ts"
import type { AppName } from "../../core/model/ids.ts"
import { fillIn, type ServiceSpec, serviceId } from "../../core/model/services.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { AgentService, LogChunk } from "../../ports/agent.ts"
import type { Services } from "../../ports/services.ts"
import { serviceAddress } from "../engines/index.ts"
import { withSpec } from "./compose/prepare.ts"
import { isStoredIn, moveService } from "./move.ts"
import {
  createRecord,
  homeOf,
  type LocalService,
  logOf,
  readRecord,
  type ServiceServer,
  serviceHomes,
} from "./records.ts"
import { maskOf } from "./runtime.ts"
import { storedService } from "./storage.ts"
import { ServiceSupervisor } from "./supervisor.ts"

export type ServicesOptions = ServiceServer & {
  readonly changed: () => void
}

/** Begins to supervise the services in an agent's folder, and so starts them after a reboot. */
export async function openServices(options: ServicesOptions): Promise<Services> {
  const services = new LocalServices(options)
  for (const home of serviceHomes(options.agentDir)) {
    // A damaged record must not stop the agent. `apply` reports it.
    const record = await readRecord(home).catch(() => undefined)
    if (record) services.supervise({ ...options, home, record })
  }
  return services
}

class LocalServices implements Services {
  readonly #options: ServicesOptions
  readonly #supervisors = new Map<string, ServiceSupervisor>()
  readonly #changes = new SerialQueue()
  #isClosed = false

  constructor(options: ServicesOptions) {
    this.#options = options
  }

  supervise(service: LocalService): void {
    const id = serviceId(service.record.app, service.record.spec)
    const supervisor = new ServiceSupervisor(service, this.#options.changed)
    this.#supervisors.set(id, supervisor)
    void supervisor.ended.then(() => {
      if (this.#isClosed || this.#supervisors.get(id) !== supervisor) return
      this.#supervisors.delete(id)
      this.#options.changed()
    })
  }

  list(): readonly AgentService[] {
    return [...this.#supervisors.values()].map(({ service, facts }) => ({
      app: service.record.app,
      ...facts,
    }))
  }

  apply(app: AppName, spec: ServiceSpec): Promise<string | undefined> {
    return this.#changes.run(async () => {
      const known = this.#supervisors.get(serviceId(app, spec))
      const before = known?.service.record.spec ?? spec
      if (this.#isClosed) return "the agent is shutting down"
      if (!before.isPreview && (spec.isPreview || spec.state === "deleted"))
        return `${spec.name} was not created for a preview, so only immunity services delete can delete its data`
      if (known) await known.update(spec)
      else if (spec.state === "running")
        this.supervise(await createRecord(this.#options, app, spec, (record) => withSpec(record, spec)))
      this.#options.changed()
      return undefined
    })
  }

  move(
    app: AppName,
    { from, to, undoes }: Parameters<Services["move"]>[1],
    signal: AbortSignal,
  ): Promise<void> {
    return this.#changes.run(async () => {
      for (const [id, supervisor] of [...this.#supervisors]) {
        const { record, home } = supervisor.service
        if (record.app !== app || !isStoredIn(supervisor.service, from)) continue
        const target = homeOf(this.#options.agentDir, app, { ...record.spec, region: to })
        if (target !== home && existsSync(target)) {
          if (undoes) continue
          throw new Error(`${target} holds an earlier service of that name; move that folder away`)
        }
        await supervisor.close()
        this.#supervisors.delete(id)
        try {
          await moveService(supervisor, to, signal)
        } finally {
          const now = existsSync(home) ? home : target
          this.supervise({ ...this.#options, home: now, record: (await readRecord(now)) ?? record })
        }
      }
    })
  }

  /** One that has failed is not waited for, because the application may work without it. */
  reasonToWait(app: AppName, { region, run }: InstanceSpec): string | undefined {
    const awaited = run.services?.find(({ name }) => {
      const state = this.#supervisors.get(serviceId(app, { region, name }))?.facts.state
      return state !== "ready" && state !== "failed"
    })
    return awaited && `its service ${awaited.name} has not started yet`
  }

  async connect<T extends InstanceSpec>(
    app: AppName,
    instance: T,
    user: "instance" | "agent",
  ): Promise<T & { readonly network?: string }> {
    const { region, run, configuration } = instance
    if (!run.services) return instance
    const isContainer =
      user === "instance" && (run.fromDockerfile === true || this.#options.runsContainers === true)
    const [values, secrets] = [{ ...configuration?.values }, new Set(configuration?.secrets)]
    let network: string | undefined
    for (const { name, definition, variables } of run.services) {
      const supervisor = this.#supervisors.get(serviceId(app, { region, name }))
      if (!supervisor)
        throw new Error(
          `the service ${name} is not on this server; run ${region} only on the server that has its data`,
        )
      const { password, port, spec } = supervisor.service.record
      if (isContainer) network = await supervisor.openToContainers()
      // A release from before the service moved to a Compose file needs the login that the data has now.
      const own = definition.compose
        ? undefined
        : (await storedService(supervisor.service))?.storage.container?.login
      const address = serviceAddress(
        definition,
        isContainer
          ? { host: name, port: spec.definition.port, password }
          : { host: "127.0.0.1", port, password },
        own,
      )
      const spellings =
        address.password === "" ? [] : [address.password, encodeURIComponent(address.password)]
      for (const [key, text] of Object.entries(variables)) {
        const plain = fillIn(text, address)
        values[key] = { plain }
        if (spellings.some((one) => plain.includes(one))) secrets.add(key)
        else secrets.delete(key)
      }
    }
    return {
      ...instance,
      configuration: { version: configuration?.version ?? 0, values, secrets: [...secrets] },
      ...(network && { network }),
    }
  }

  async log(id: string, from: number, limit: number): Promise<LogChunk | undefined> {
    const { service, facts } = this.#supervisors.get(id) ?? {}
    return service && readLog(logOf(service), from, limit, facts?.state === "stopped", maskOf(service))
  }

  async stopAll(): Promise<void> {
    await this.close()
    const results = await Promise.allSettled([...this.#supervisors.values()].map((one) => one.stopServer()))
    for (const result of results) if (result.status === "rejected") throw result.reason
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#changes.idle()
    await Promise.all([...this.#supervisors.values()].map((one) => one.close()))
  }
}
