import type { Agent, AgentJob, AgentResult } from "../ports/agent.ts"
import type { AgentContext } from "./agent-context.ts"
import { refused } from "./fencing.ts"

/** The commands for builds, tests and tasks. */
export function jobCommands(
  context: AgentContext,
): Pick<Agent, "putSource" | "runJob" | "stopTask" | "session"> {
  const { server, fencing, queue, jobs, tasks, shutdown } = context
  const resultOf = (problem: string | undefined): AgentResult =>
    problem === undefined ? { kind: "done" } : refused(`on server ${server}, ${problem}`)
  return {
    putSource: (fence, commit, tar) =>
      fencing.guard(fence, async () => {
        await jobs.putSource(fence.app, commit, tar)
        return { kind: "done" }
      }),
    runJob: (fence, job, url) =>
      fencing.guard(fence, async () => {
        if (job.kind === "task")
          return queue.run(job.series ?? job.id, async () =>
            resultOf(shutdown.aborted ? "the agent is shutting down" : await tasks.run(fence, job)),
          )
        if (await jobs.needsSource(fence.app, job))
          return {
            ...refused(`${server} no longer has the files that the ${job.kind} needs`),
            code: "no-source",
          }
        return resultOf(await jobs.run(fence.app, job, url))
      }),
    stopTask: (fence, job, reason) =>
      fencing.guard(fence, async () => {
        const problem = tasks.cancel(fence.app, job, reason) ?? (await jobs.cancel(fence.app, job, reason))
        return problem === undefined ? { kind: "done" } : refused(problem)
      }),
    session: (job, request) => tasks.exchange(job, request),
  }
}

export const allJobs = ({ jobs, tasks }: AgentContext): readonly AgentJob[] => [
  ...jobs.list(),
  ...tasks.list(),
]
