import type { RolloutSummary } from "../../api/contract/views.ts"
import type { DemoServer } from "./demo-server.ts"
import type { Display } from "./display.ts"

export const hasEnded = ({ phase, region }: RolloutSummary): boolean =>
  ["rolled-back", "failed", "rollback-failed"].includes(phase) ||
  (region === "prod4" && phase === "succeeded")

/** Shows the progress of a commit and approves its gates. Returns the first rollout that satisfies `isLast`. */
export function follow(
  server: DemoServer,
  commit: string,
  display: Display,
  isLast = hasEnded,
): Promise<RolloutSummary> {
  return server.until(`the rollouts of ${commit.slice(0, 7)}`, async () => {
    const app = await server.app()
    const rollouts = app.rollouts.filter((rollout) => commit.startsWith(rollout.commit)).reverse()
    const build = app.commits.find((known) => commit.startsWith(known.commit))
    if (rollouts.length === 0 && build?.tone === "bad") throw new Error(`${build.commit}: ${build.detail}`)
    display.progress(rollouts)
    for (const { number } of rollouts.filter(
      ({ phase, asks, tone }) => phase === "queued" && asks && tone !== "bad",
    ))
      await server.post(`/v1/apps/papi/rollouts/${number}/approve`, {
        reason: "all checks passed in the sandboxes",
      })
    return rollouts.find(isLast)
  })
}
