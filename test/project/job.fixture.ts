import type { Job } from "../../scripts/jobs/job.ts"

export const job = (name: string, seconds: number, more: Partial<Job> = {}): Job => ({
  name,
  file: name,
  command: ["true"],
  needs: [],
  inCi: "in-turn",
  workers: 1,
  seconds,
  ...more,
})

export const namesOf = (jobs: readonly Job[]): readonly string[] => jobs.map(({ name }) => name)
