import { nextDue } from "../../core/model/cron.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { delayOf, scheduledCommands, stateOfSchedule } from "../../core/operations/scheduled-commands.ts"
import type { Application } from "../../core/state/application.ts"
import { formatMinute } from "../../core/status/text.ts"
import type { ScheduleView } from "../contract/views.ts"

export const scheduleViews = (app: Application, at: Instant): ScheduleView[] =>
  scheduledCommands(app).map((command) => {
    const { name, region, policy, rollout, isOff } = command
    const { expression, zone } = policy.cron
    const state = stateOfSchedule(app, command)
    const nextAt = isOff ? undefined : nextDue(policy.cron, at)
    const delay = state && delayOf(app, state, at)
    const outlook =
      nextAt === undefined
        ? `off until immunity scale ${app.app} ${name}=1 --region ${region}`
        : delay === undefined
          ? `next run at ${formatMinute(nextAt)}`
          : `runs wait because ${delay}`
    return {
      name,
      region,
      schedule: expression,
      zone,
      commit: shortCommit(rollout.release),
      server: state?.server,
      nextAt,
      sentence: `${name} is scheduled for "${expression}" (${zone}); ${outlook}`,
    }
  })
