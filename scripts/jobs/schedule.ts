import { type Job, workerCount } from "./job.ts"

/** The fixed part comes first, and then the longest jobs: a long job at the end would leave the other workers idle. */
export const inStartingOrder = (jobs: readonly Job[]): Job[] =>
  jobs.toSorted(
    (a, b) =>
      Number(b.inCi === "always") - Number(a.inCi === "always") ||
      b.seconds - a.seconds ||
      (a.name < b.name ? -1 : 1),
  )

/** The job to start now, if any. One that only lacks workers is not overtaken, or it would wait until the end. */
export function nextJob(waiting: readonly Job[], running: readonly Job[]): Job | undefined {
  const next = waiting.find((job) => running.every((other) => canRunTogether(job, other)))
  const occupied = running.reduce((sum, { workers }) => sum + workers, 0)
  return next && occupied + next.workers <= workerCount ? next : undefined
}

const disturbs = (a: Job, b: Job): boolean => a.addsInterfaces === true && b.usesBrowser === true

const canRunTogether = (a: Job, b: Job): boolean =>
  !disturbs(a, b) && !disturbs(b, a) && (a.exclusive === undefined || a.exclusive !== b.exclusive)

/** The duration of a run in which each job takes as long as recorded. */
export function estimateSeconds(jobs: readonly Job[]): number {
  const waiting = inStartingOrder(jobs)
  const ends = new Map<Job, number>()
  let now = 0
  while (waiting.length > 0 || ends.size > 0) {
    const next = nextJob(waiting, [...ends.keys()])
    if (next) {
      waiting.splice(waiting.indexOf(next), 1)
      ends.set(next, now + next.seconds)
    } else {
      now = Math.min(...ends.values())
      for (const [job, end] of ends) if (end === now) ends.delete(job)
    }
  }
  return now
}
