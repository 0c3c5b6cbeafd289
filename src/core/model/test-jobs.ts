import type { JobId, RolloutNumber } from "./ids.ts"

const repeated = "-again"

/** The job of a test at one step of a rollout: `papi-test-r7-s0-smoke`. */
export const testJob = (app: string, rollout: RolloutNumber, step: number, test: string): JobId =>
  `${app}-test-r${rollout}-s${step}-${test}`

/** The job in which a failed test runs a second time. */
export const repeatedJob = (job: JobId): JobId => `${job}${repeated}`

export const isRepeated = (job: JobId): boolean => job.endsWith(repeated)

/** The name of the test that a job runs; undefined for another job. */
export const testOf = (job: JobId): string | undefined =>
  /-test-r\d+-s\d+-(.+)$/.exec(isRepeated(job) ? job.slice(0, -repeated.length) : job)?.[1]
