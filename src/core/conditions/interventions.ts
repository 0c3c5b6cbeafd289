import { sumOf } from "../model/counts.ts"
import { formatDuration } from "../model/durations.ts"
import type { RegionName } from "../model/ids.ts"
import {
  type InstanceIntervention,
  type Intervention,
  type InterventionCause,
  severalClients,
} from "../model/interventions.ts"
import type { Application } from "../state/application.ts"
import { stableIn } from "../state/places.ts"
import { processOf } from "../state/process-types.ts"
import type { ConditionOf, InterventionLevel } from "./condition.ts"

/** `process`: the name of a background process type. */
type Details = Pick<InstanceIntervention, "limit" | "remedy"> & { readonly process?: string | undefined }

type Row = {
  readonly level: InterventionLevel
  /** Replaces `level` unless several clients are affected, so that one client cannot raise an alarm. */
  readonly forFewClients?: "note" | "ignored"
  /** What is counted, and what Immunity did to it. */
  readonly noun: string
  readonly happened: (details: Details) => string
  /** Names the setting. */
  readonly advice: (details: Details) => string
}

const sectionOf = (process: string | undefined): string =>
  process === undefined ? "run" : `processes.${process}`

const table: Readonly<Record<InterventionCause, Row>> = {
  "redirect-loop": {
    level: "errors",
    forFewClients: "note",
    noun: "visit",
    happened: () => "ended in a redirect loop, because a CDN or proxy forwards HTTPS requests as plain HTTP",
    advice: () => "List its addresses in the region's trustedProxies, and make it send X-Forwarded-Proto.",
  },
  "redirect-conflict": {
    level: "errors",
    forFewClients: "note",
    noun: "request",
    happened: () =>
      "got redirected in a loop, because the application redirects to a name that the router redirects back",
    advice: () => "Make that name the first of the region's host, and list the other one under redirect.",
  },
  "untrusted-proxy": {
    level: "note",
    forFewClients: "ignored",
    noun: "request",
    happened: () =>
      "came over plain HTTP from a CDN or proxy that reports HTTPS, which the router serves without a redirect to avoid a loop",
    advice: () =>
      "List its addresses in the region's trustedProxies, so that the application sees HTTPS and the visitors' addresses.",
  },
  overloaded: {
    level: "errors",
    forFewClients: "note",
    noun: "request",
    happened: () => "got a 503 from the router, because every instance had too many requests in progress",
    advice: () => "Find out why the instances are slow, or raise the region's size.",
  },
  "no-connections": {
    level: "errors",
    forFewClients: "note",
    noun: "request",
    happened: () => "got a 503 from the router, because it could not open another connection",
    advice: () => "Raise the router's limit of open files (ulimit -n, or LimitNOFILE under systemd).",
  },
  "queue-full": {
    level: "note",
    noun: "request",
    happened: () => "got a 503 from the router, because too many were waiting during a release",
    advice: () => "Lower the region's holdRequests, or shorten the start under strategy: recreate.",
  },
  "response-timeout": {
    level: "note",
    noun: "request",
    happened: () => "got a 504 from the router, because no response began in time",
    advice: () => "If such requests need longer, raise timeouts.response.",
  },
  "idle-timeout": {
    level: "note",
    noun: "response",
    happened: () => "got cut off by the router after too long without data",
    advice: () => "If such pauses are normal, raise timeouts.idle, or send heartbeats.",
  },
  drained: {
    level: "note",
    noun: "response",
    happened: () => "got cut off by the router when an instance was taken out of service",
    advice: () => "If such responses need longer, raise run.drain.",
  },
  "drain-limit": {
    level: "note",
    noun: "response",
    happened: () => "got cut off by the router after too long on a release without traffic",
    advice: () => "If such responses need longer, raise the router's --drain-requests.",
  },
  killed: {
    level: "problem",
    noun: "worker",
    happened: ({ limit = 0 }) =>
      `did not exit within ${formatDuration(limit)} of SIGTERM and got killed, which loses any job in progress`,
    advice: ({ process }) =>
      `Check whether a job must be repeated. Raise ${sectionOf(process)}.drain, or make the worker exit on SIGTERM.`,
  },
  "memory-limit": {
    level: "note",
    noun: "instance",
    happened: ({ limit = 0 }) => `got killed for using more than ${Math.round(limit / 1024 ** 2)} MB`,
    advice: ({ process }) => `Raise ${sectionOf(process)}.memory, or reduce the memory use.`,
  },
  "write-refused": {
    level: "note",
    noun: "write",
    happened: () => "failed, according to the latest lines of the log",
    advice: ({ remedy = "List the folder in run.data or run.writable" }) => `${remedy}.`,
  },
}

/** One condition for each cause among a region's reports, which may come from several routers or servers. */
export function interventionConditions(
  region: RegionName,
  reports: readonly (Intervention & Details)[],
): readonly ConditionOf<"intervention">[] {
  return [...Map.groupBy(reports, ({ cause }) => cause)].flatMap(([cause, all]) => {
    const { forFewClients, noun, happened, advice, ...row } = table[cause]
    const isFew = new Set(all.flatMap(({ clients = [] }) => clients)).size < severalClients
    const level = (isFew && forFewClients) || row.level
    if (level === "ignored") return []
    const latest = all.reduce((one, other) => (other.lastAt > one.lastAt ? other : one))
    const count = sumOf(all, (one) => one.count)
    const message = `${count} ${noun}${count === 1 ? "" : "s"} in ${region} ${happened(latest)}`
    return [{ kind: "intervention", region, cause, level, message, advice: advice(latest) }]
  })
}

/** The conditions for agents' reports. A report ends early once the region serves with a higher limit. */
export function instanceInterventionConditions(
  app: Application,
  reports: readonly InstanceIntervention[],
): readonly ConditionOf<"intervention">[] {
  return app.regions.flatMap((region) => {
    const serving = stableIn(app, region)?.policy
    const current = reports.flatMap((report) => {
      if (report.region !== region.name || !(report.cause in table)) return []
      const { processes = [] } = app.releases[report.release]?.policy ?? {}
      const process = processes.find(({ start }) => start === report.command)?.name
      const key = report.cause === "killed" ? "drain" : "memory"
      const own = serving && process !== undefined ? processOf(serving, process)?.[key] : undefined
      const isRaised = (own ?? serving?.run[key] ?? 0) > (report.limit ?? Number.POSITIVE_INFINITY)
      return isRaised ? [] : [{ ...report, process }]
    })
    return interventionConditions(region.name, current)
  })
}
