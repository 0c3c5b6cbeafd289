import { clause, type Description, type Situation, withReminder } from "./description.ts"
import { formatMinute } from "./text.ts"

/** A failure outside of production is reported too, because the schedule names its region. */
export const failedSchedules = ({ app }: Situation): readonly Description[] =>
  (app.schedules ?? []).flatMap(({ name, region, failure }) => {
    if (!failure) return []
    return withReminder({
      sentence: `The scheduled command ${name} failed in ${region} (due ${formatMinute(failure.due)}): ${clause(failure.because)}.`,
      action:
        failure.job === undefined
          ? `Check the server with immunity servers, and the command's runs with: immunity schedules ${app.app}`
          : `It runs again at its next due time. To find the cause, run: immunity logs ${failure.job}`,
    })
  })
