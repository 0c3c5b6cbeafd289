import type { RolloutNumber } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"

export const hooksOf = (app: Application, rollout: RolloutNumber): string[] =>
  (app.hooks ?? [])
    .filter((run) => run.rollout === rollout)
    .map(({ hook, stage, attempt, answer }) => {
      const result = !answer ? "is running" : answer.passed ? "passed" : `failed: ${answer.because}`
      return `${hook}, ${stage.replace("-", " ")}, ${result}${attempt > 1 ? ` (attempt ${attempt})` : ""}`
    })
