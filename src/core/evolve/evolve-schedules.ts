import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Event } from "../state/events.ts"
import { isSameSchedule, type ScheduleState } from "../state/schedules.ts"

type ScheduleEvent = Extract<Event, { type: `schedule-${string}` }>

export function evolveSchedules(app: Application, event: ScheduleEvent, at: Instant): Application {
  const { schedules = [] } = app
  const next = changed(
    schedules.find((schedule) => isSameSchedule(schedule, event)),
    event,
    at,
  )
  const others = schedules.filter((schedule) => !isSameSchedule(schedule, event))
  return { ...app, schedules: next ? [...others, next] : others }
}

function changed(
  known: ScheduleState | undefined,
  event: ScheduleEvent,
  at: Instant,
): ScheduleState | undefined {
  if (event.type === "schedule-removed") return undefined
  if (event.type === "schedule-ran")
    return known && { ...known, through: event.through, recordedAt: at, failure: event.failure }
  const { region, name, server, when, through, notBefore } = event
  return { ...known, region, name, server, when, through, notBefore }
}
