import { parseCronExpression } from "cron-schedule"
import { type Cron, nextDue } from "../core/model/cron.ts"
import type { Policy, RegionPolicy, SchedulePolicy } from "../core/model/policy.ts"
import type { Yaml } from "./document.ts"
import { didYouMean } from "./problem.ts"
import type { ProcessFile } from "./processes.ts"
import type { File } from "./schema.ts"
import { bytesOf, durationOf } from "./units.ts"
import { zoneProblem } from "./week.ts"

/** The process types that have a schedule. The file must have passed `checkSchedules`. */
export function schedulesPolicy(
  { processes = {} }: File,
  regions: readonly RegionPolicy[],
): Pick<Policy, "schedules"> {
  // Regions may share a database, so a command runs in only one of them unless the file names more.
  const usual = regions.filter(({ production }) => production).slice(0, 1)
  const schedules = Object.entries(processes).flatMap(([name, process]): readonly SchedulePolicy[] => {
    if (typeof process === "string" || process.schedule === undefined) return []
    const cron = readCron(process.schedule, process.zone ?? "UTC")
    if (!cron) throw new Error(`processes.${name}.schedule has not been validated`)
    return [
      {
        name,
        start: process.start ?? "",
        ...(process.service === undefined ? {} : { service: process.service }),
        cron,
        timeout: durationOf(process.timeout ?? "1h"),
        regions: process.regions ?? usual.map((region) => region.name),
        ...(process.memory === undefined ? {} : { memory: bytesOf(process.memory) }),
      },
    ]
  })
  return schedules.length > 0 ? { schedules } : {}
}

export function checkSchedules(yaml: Yaml, { processes = {}, regions }: File): void {
  for (const [name, process] of Object.entries(processes)) {
    if (typeof process === "string") continue
    const path = ["processes", name]
    const isScheduled = process.schedule !== undefined
    for (const key of isScheduled
      ? (["size", "strategy", "drain"] as const)
      : (["zone", "timeout", "regions"] as const)) {
      const message = isScheduled
        ? `${key} cannot be combined with schedule, because one run at a time continues until it exits or reaches its timeout; remove ${key}`
        : `${key} applies only to a process type with a schedule; add schedule, or remove ${key}`
      if (process[key] !== undefined) yaml.problem("C210", [...path, key], message, "error", true)
    }
    if (isScheduled)
      checkSchedule(
        yaml,
        path,
        process,
        regions.map((region) => region.name),
      )
  }
}

function checkSchedule(
  yaml: Yaml,
  path: readonly string[],
  process: ProcessFile,
  regions: readonly string[],
): void {
  const { schedule = "", zone = "UTC", timeout = "1h" } = process
  const cron = readCron(schedule, "UTC")
  const wrongZone = zoneProblem(zone)
  if (!cron)
    yaml.problem(
      "C105",
      [...path, "schedule"],
      `"${schedule}" is not a cron schedule; write minute (0-59), hour (0-23), day (1-31), month (1-12) and weekday (0-7), such as "30 3 * * Mon-Fri" or "*/15 * * * *", or "@daily"`,
    )
  else if (nextDue(cron, 0) === undefined)
    yaml.problem(
      "C208",
      [...path, "schedule"],
      `"${schedule}" is never due, because none of its months has that day; correct the date`,
    )
  if (wrongZone !== undefined) yaml.problem("C105", [...path, "zone"], wrongZone)
  if (durationOf(timeout) < 1_000 || durationOf(timeout) > durationOf("24h"))
    yaml.problem("C208", [...path, "timeout"], `timeout is ${timeout}; use a value from 1s to 24h`)
  for (const [i, region] of (process.regions ?? []).entries())
    if (!regions.includes(region))
      yaml.problem(
        "C202",
        [...path, "regions", i],
        `"${region}" is not a region.${didYouMean(region, regions)}`,
      )
}

/** `policy` has the server's pins applied, which may decide what counts as production. */
export function checkScheduleRegions(yaml: Yaml, { schedules = [] }: Policy): void {
  for (const { name, regions } of schedules)
    if (regions.length === 0)
      yaml.problem(
        "C210",
        ["processes", name, "schedule"],
        `${name} would never run, because no region serves production traffic; name its regions, as in regions: [staging]`,
      )
}

/** The library would silently read extensions such as `5/15`, `5L` and `1#2` as their first number. */
const element = /^(\*(\/\d+)?|(\d+|[a-z]{3})(-(\d+|[a-z]{3})(\/\d+)?)?)$/i

/** Undefined if the expression is invalid. */
export function readCron(written: string, zone: string): Cron | undefined {
  const fields = written.trim().split(/\s+/)
  const expression = fields.join(" ")
  const isPlain =
    fields.length === 5 && fields.flatMap((field) => field.split(",")).every((part) => element.test(part))
  if (!isPlain && !/^@\w+$/.test(expression)) return undefined
  try {
    const { minutes, hours, days, months, weekdays } = parseCronExpression(expression)
    const hasStar = [fields[2], fields[4]].some((field) => field?.startsWith("*"))
    return {
      expression,
      zone,
      ...(minutes.length < 60 && { minutes }),
      ...(hours.length < 24 && { hours }),
      ...(days.length < 31 && { days }),
      ...(months.length < 12 && { months }),
      ...(weekdays.length < 7 && { weekdays }),
      ...(hasStar && days.length < 31 && weekdays.length < 7 && { needsBoth: true }),
    }
  } catch {
    return undefined
  }
}
