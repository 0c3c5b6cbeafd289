import { deploymentBlocker } from "../../core/external/analyses.ts"
import { rollbackLabel } from "../../core/external/describe.ts"
import { canRollBack, lockedAnalysis } from "../../core/external/rollback.ts"
import { intervalCount } from "../../core/external/settings.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import type { External, ExternalAnalysis } from "../../core/state/external.ts"
import { analysisState, describeAnalysis } from "../../core/status/idle.ts"
import type { ExternalAnalysisView, ExternalView } from "../contract/views.ts"

export const externalView = (app: Application, { mode, analyses }: External, at: Instant): ExternalView => ({
  mode,
  blocked: deploymentBlocker(app, at)?.because,
  canRollBack: awaitsRollback(app),
  analyses: analyses.map(analysisView),
})

function awaitsRollback(app: Application): boolean {
  const failed = lockedAnalysis(app)
  return failed !== undefined && canRollBack(failed)
}

function analysisView(analysis: ExternalAnalysis): ExternalAnalysisView {
  const { number, release, spec, intervals, outcome, verdicts, rollback } = analysis
  const { name, tone } = analysisState(analysis)
  return {
    number,
    release,
    canary: spec.canary,
    baseline: spec.baseline,
    series: analysis.series,
    from: spec.from,
    intervals,
    totalIntervals: intervalCount(spec),
    outcome,
    tone,
    word: name,
    because: describeAnalysis(analysis),
    verdicts: [...verdicts],
    rollback: rollback && {
      state: rollback.state,
      attempts: rollback.attempts,
      sentence: `${rollbackLabel(rollback)} ${release}: ${rollback.because}`,
    },
  }
}
