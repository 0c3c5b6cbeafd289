import type { RegionName } from "../model/ids.ts"
import { sameDefinition } from "../model/services.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Application } from "../state/application.ts"
import { serviceIn } from "../state/service-usage.ts"
import type { RegionService, ServiceEvent } from "../state/services.ts"
import { withServiceFailure } from "./evolve-crashes.ts"

export function evolveServices(app: Application, event: ServiceEvent, at: Instant): Application {
  const { services = [] } = app
  const known = serviceIn(app, event.region, event.name)
  const next = evolveService(known, event, at)
  if (!next) return app
  return {
    ...withServiceFailure(app, event, at),
    services: known ? services.map((one) => (one === known ? next : one)) : [...services, next],
  }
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
    case "service-applied":
      return (
        known && {
          ...known,
          ...outdated(known),
          definition: event.definition,
          builtAt: event.builtAt,
          appliedAt: Math.max(at, known.appliedAt + 1),
          isRetired: false,
        }
      )
    case "service-retired":
      return known && { ...known, isRetired: true }
    case "service-reported":
      return (
        known && {
          ...known,
          report: { ...event.report, at },
          hasData: known.hasData || event.report.state === "ready",
        }
      )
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
