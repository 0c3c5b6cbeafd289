import type { Application } from "../state/application.ts"
import { isStopped } from "../state/data-jobs.ts"
import type { Event } from "../state/events.ts"
import { inRelease } from "./update.ts"

/** Finished runs stay in the state, so that their clients can read the rest of the output. */
const retained = 30

export function runEnded(
  app: Application,
  { type: _, ...ending }: Extract<Event, { type: "run-ended" }>,
): Application {
  const { runs = [] } = app
  const run = runs.find(({ job }) => job === ending.job)
  if (!run) return app
  const finished = [...runs.filter(({ result }) => result), { ...run, ...ending }].slice(-retained)
  const ended = { ...app, runs: [...finished, ...runs.filter((other) => other !== run && !other.result)] }
  if (!isStopped(app, run.region)) return ended
  return inRelease(ended, run.release, (release) => ({
    ...release,
    migratesAgainFrom: { ...release.migratesAgainFrom, [run.region]: app.nextRollout },
  }))
}
