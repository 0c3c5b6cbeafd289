import type { RegionName } from "../model/ids.ts"
import { sameDefinition } from "../model/services.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Application } from "../state/application.ts"
import { builtAtOf } from "../state/newest-release.ts"
import { servedIn } from "../state/places.ts"
import { serviceIn } from "../state/service-usage.ts"
import type { RegionService, ServiceEvent } from "../state/services.ts"
import { withoutMigrationsOf } from "./evolve-migration-trial.ts"
import { inRegion } from "./update.ts"

export function evolveServices(app: Application, event: ServiceEvent, at: Instant): Application {
  const { services = [] } = app
  const known = serviceIn(app, event.region, event.name)
  const next = evolveService(known, event, at)
  if (!next) return app
  return {
    ...withNewData(app, event),
    services: known ? services.map((one) => (one === known ? next : one)) : [...services, next],
  }
}

/** What an import or a return to a backup means for the region. */
function withNewData(app: Application, event: ServiceEvent): Application {
  if (event.type === "data-switch-advanced") {
    const { step, pool, message } = event.dataSwitch
    const unfitData = { service: event.name, message }
    return step === "failed" && pool !== undefined
      ? inRegion(app, event.region, (region) => ({ ...region, unfitData }))
      : app
  }
  const region = app.regions.find(({ name }) => name === event.region)
  if (event.type !== "service-data-changed" || !region) return app
  if (event.proof.operation === "recovery" || event.proof.operation === "image") return app
  const { builtAt = 0 } = servedIn(app, region) ?? {}
  const newer = Object.values(app.rollouts).filter(({ release }) => builtAtOf(app, release) > builtAt)
  const unmigrated = withoutMigrationsOf(app, region.name, newer, true)
  return serviceIn(app, event.region, event.name)?.dataSwitch?.step === "switching"
    ? inRegion(unmigrated, region.name, ({ unfitData: _, ...rest }) => rest)
    : unmigrated
}

function evolveService(
  known: RegionService | undefined,
  event: ServiceEvent,
  at: Instant,
): RegionService | undefined {
  switch (event.type) {
    case "service-declared": {
      const { type: _, ...declared } = event
      const kept =
        known && sameDefinition(known.definition, event.definition) && known.server === event.server
          ? known
          : outdated(known)
      return { appliedAt: 0, hasData: false, ...kept, ...declared, isRetired: false }
    }
    case "service-applied": {
      if (!known) return undefined
      const { volumeMoves: _, ...kept } = outdated(known) ?? known
      return {
        ...kept,
        ...(event.volumeMoves && { volumeMoves: event.volumeMoves }),
        definition: event.definition,
        builtAt: event.builtAt,
        appliedAt: Math.max(at, known.appliedAt + 1),
        isRetired: false,
      }
    }
    case "service-retired":
      return known && { ...known, isRetired: true }
    case "service-reported":
      return (
        known && {
          ...known,
          report: { ...event.report, at },
          hasData: known.hasData || event.report.state === "ready",
          ...(known.hasData && known.report?.state !== "ready" && { downUntil: at }),
        }
      )
    case "service-data-changed":
      return known && { ...known, dataChange: { proof: event.proof, at } }
    case "data-switch-advanced":
      return known && { ...known, dataSwitch: { ...event.dataSwitch, since: at } }
    default:
      return unreachable(event)
  }
}

/** Its last report describes another definition. */
function outdated(service: RegionService | undefined): RegionService | undefined {
  if (!service?.report) return service
  const { problem: _, state, ...report } = service.report
  return {
    ...service,
    report: { ...report, state: state === "ready" ? state : "starting", isCurrent: false },
  }
}

/** For the removal of a region, or without one, of the application. */
export const retireServices = (app: Application, region?: RegionName): Application =>
  app.services
    ? {
        ...app,
        services: app.services.map((one) =>
          one.region === (region ?? one.region) ? { ...one, isRetired: true } : one,
        ),
      }
    : app
