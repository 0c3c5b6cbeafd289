import { Readable } from "node:stream"
import type { Router } from "../../src/ports/router.ts"
import { fromWire, toWire } from "../../src/protocol/legacy/route-names.ts"
import { controlMethods, statsMethods } from "../../src/protocol/router.ts"
import type { Method } from "../../src/protocol/rpc.ts"
import { countersOf } from "../../src/providers/router/embedded.ts"
import { CertificateKeeper } from "../../src/router/control/certificate-keeper.ts"
import { Controller } from "../../src/router/control/controller.ts"
import { bindControl, bindStats } from "../../src/router/control/handlers.ts"
import { HealthChecks } from "../../src/router/control/health-checks.ts"
import { StateFile } from "../../src/router/control/state-file.ts"
import { defaultLimits } from "../../src/router/proxy/limits.ts"
import { createDataPlane } from "../../src/router/workers/create-data-plane.ts"

export type ReplayRouter = Pick<Router, "fence" | "setRoutes" | "release" | "state" | "counters">

class UnsavedState extends StateFile {
  override async save(): Promise<void> {}
}

const log = (): void => undefined
const noUpload = Readable.from([])
const overWire = (message: unknown): unknown => message && JSON.parse(JSON.stringify(message))

/** The built-in router without its files. Calls pass through the readers of its protocol, but not through a socket. */
export function startRouter(tick: number = defaultLimits.tick): ReplayRouter {
  const dataPlane = createDataPlane({ ...defaultLimits, tick }, log, { accessLogs: undefined })
  const health = new HealthChecks((marks) => dataPlane.mark(marks), log)
  // The routes of a single server ask for no checks.
  health.stop()
  const controller = new Controller({ file: new UnsavedState(""), dataPlane, health, log })
  const methods = [
    ...bindControl(controller, dataPlane, new CertificateKeeper("", log)),
    ...bindStats(controller, dataPlane),
  ]
  async function call<Request, Response>(
    { endpoint, response }: Method<Request, Response>,
    request: NoInfer<Request>,
    signal: AbortSignal,
  ): Promise<Response> {
    const method = methods.find((bound) => bound.endpoint === endpoint)
    return response(overWire(await method?.handle(overWire(request), noUpload, signal)), "")
  }
  return {
    async fence(app, epoch, signal) {
      await call(controlMethods.fence, { app, epoch }, signal)
      return { kind: "applied" }
    },
    async setRoutes(fence, routes, signal) {
      await call(controlMethods.setTable, { ...fence, routes: routes.map(toWire) }, signal)
      return { kind: "applied" }
    },
    async release(fence, instance, deadlineMs, signal) {
      const result = await call(controlMethods.release, { ...fence, instance, deadlineMs }, signal)
      return result.released
        ? { kind: "released" }
        : { kind: "busy", weight: result.weight, inFlight: result.inFlight }
    },
    async state(signal) {
      const { apps, listeners, instances, tombstones, degraded } = await call(
        controlMethods.state,
        undefined,
        signal,
      )
      const statuses = Object.entries(instances)
      return {
        pid: undefined,
        apps: Object.fromEntries(
          Object.entries(apps).map(([app, table]) => [app, { ...table, routes: table.routes.map(fromWire) }]),
        ),
        listeners,
        inFlight: Object.fromEntries(statuses.map(([id, { inFlight }]) => [id, inFlight])),
        refusing: statuses.flatMap(([id, { ejected, failing }]) => (ejected || failing ? [id] : [])),
        released: tombstones,
        degraded,
      }
    },
    counters: async (signal, apps) => countersOf(await call(statsMethods.stats, apps && { apps }, signal)),
  }
}
