import type { AppName } from "../core/model/ids.ts"
import type { Observed } from "../ports/agent.ts"
import type { RouterCounters } from "../ports/counters.ts"

/** The part of a server's report that concerns the given applications. */
export function about(apps: ReadonlySet<AppName>, seen: Observed): Observed {
  const { router, backups } = seen
  return {
    ...seen,
    instances: seen.instances.filter(({ app }) => apps.has(app)),
    ...(seen.groups && { groups: seen.groups.filter(({ app }) => apps.has(app)) }),
    ...(seen.services && { services: seen.services.filter(({ app }) => apps.has(app)) }),
    ...(seen.appsWithData && { appsWithData: seen.appsWithData.filter((app) => apps.has(app)) }),
    ...(seen.dataFolders && { dataFolders: seen.dataFolders.filter(({ app }) => apps.has(app)) }),
    ...(seen.lostArtifacts && { lostArtifacts: seen.lostArtifacts.filter(({ app }) => apps.has(app)) }),
    ...(seen.unkeptFiles && { unkeptFiles: seen.unkeptFiles.filter(({ app }) => apps.has(app)) }),
    ...(seen.interventions && { interventions: seen.interventions.filter(({ app }) => apps.has(app)) }),
    jobs: seen.jobs.filter(({ app }) => apps.has(app)),
    ...(backups && {
      backups: {
        ...backups,
        saved: chosen(backups.saved ?? {}, (app) => apps.has(app)),
        restored: chosen(backups.restored ?? {}, (app) => apps.has(app)),
        ...(backups.checks && { checks: chosen(backups.checks, (app) => apps.has(app)) }),
      },
    }),
    router: router && {
      ...router,
      apps: chosen(router.apps, (app) => apps.has(app)),
      listeners: chosen(router.listeners, (route) => apps.has(appOfRoute(route))),
      inFlight: chosen(router.inFlight, (id) => isOfAny(id, apps)),
      ...(router.unreadable && { unreadable: chosen(router.unreadable, (id) => isOfAny(id, apps)) }),
      released: router.released.filter((id) => isOfAny(id, apps)),
    },
  }
}

export const countersAbout = (apps: ReadonlySet<AppName>, counters: RouterCounters): RouterCounters => ({
  ...counters,
  routes: chosen(counters.routes, (route) => apps.has(appOfRoute(route))),
})

const appOfRoute = (route: string): AppName => route.slice(0, route.indexOf("/"))

/** An instance's id begins with its application's name. An extra match is harmless. */
function isOfAny(id: string, apps: ReadonlySet<AppName>): boolean {
  for (let at = id.indexOf("-"); at > 0; at = id.indexOf("-", at + 1))
    if (apps.has(id.slice(0, at))) return true
  return false
}

const chosen = <T>(
  all: Readonly<Record<string, T>>,
  wanted: (key: string) => boolean,
): Readonly<Record<string, T>> => Object.fromEntries(Object.entries(all).filter(([key]) => wanted(key)))
