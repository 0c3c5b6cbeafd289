import { version } from "../../lib/version.ts"
import { controlMethods, type StateWire, statsMethods } from "../../protocol/router.ts"
import { type BoundMethod, bind } from "../../protocol/rpc.ts"
import type { DataPlane } from "../workers/data-plane.ts"
import type { CertificateKeeper } from "./certificate-keeper.ts"
import type { Controller } from "./controller.ts"
import { allRoutes } from "./routing-state.ts"
import { snapshotOf } from "./snapshot.ts"
import { unservedPaths } from "./unserved-paths.ts"

/** Copying certificates or snapshots does not show that rollouts are supervised, so it does not count as contact. */
export function bindControl(
  controller: Controller,
  dataPlane: DataPlane,
  keeper: CertificateKeeper,
): readonly BoundMethod[] {
  const startedAt = Date.now()
  return bind(controlMethods, {
    async setTable(update) {
      controller.noteContact()
      await controller.setTable(update)
      return { applied: true }
    },
    async fence({ app, epoch }) {
      controller.noteContact()
      await controller.fence(app, epoch)
      return { applied: true }
    },
    release({ instance, deadlineMs, ...fence }) {
      controller.noteContact()
      return controller.release(fence, instance, deadlineMs)
    },
    state() {
      controller.noteContact()
      return stateOf(controller, dataPlane, startedAt)
    },
    async replaceWorkers() {
      controller.noteContact()
      return { replaced: await dataPlane.replace() }
    },
    snapshot: async () =>
      snapshotOf(controller.routingState, await keeper.exportAll(allRoutes(controller.routingState))),
    async restore(snapshot) {
      await controller.restore(snapshot)
    },
    exportCertificates: async () => keeper.export(allRoutes(controller.routingState)),
    async importCertificates(bundle) {
      await keeper.import(bundle)
    },
  })
}

export const bindStats = (controller: Controller, dataPlane: DataPlane): readonly BoundMethod[] =>
  bind(statsMethods, {
    async stats(filter) {
      controller.noteContact()
      return dataPlane.stats(filter?.apps)
    },
  })

async function stateOf(controller: Controller, dataPlane: DataPlane, startedAt: number): Promise<StateWire> {
  const { routingState, degraded, certificates, certificateTroubles } = controller
  const apps = Object.entries(routingState.apps).map(([app, { epoch, generation, routes }]) => {
    const unserved = unservedPaths(routes, routingState)
    return [app, { epoch, generation, routes, ...(unserved.length > 0 && { unserved }) }]
  })
  return {
    pid: process.pid,
    startedAt,
    version,
    workers: dataPlane.pids,
    apps: Object.fromEntries(apps),
    listeners: Object.fromEntries(dataPlane.addresses),
    instances: await dataPlane.instances(),
    tombstones: Object.values(routingState.tombstones).flat(),
    ...(certificates.length > 0 ? { certificates } : {}),
    ...(certificateTroubles.length > 0 ? { certificateTroubles } : {}),
    ...(degraded === undefined ? {} : { degraded }),
  }
}

/** The numbers of applications and routes, for the log. */
export const sizeOf = (controller: Controller): { apps: number; routes: number } => ({
  apps: Object.keys(controller.routingState.apps).length,
  routes: allRoutes(controller.routingState).length,
})
