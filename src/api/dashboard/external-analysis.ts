import { metricsOf } from "../../core/external/metrics.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import type { ExternalAnalysis } from "../../core/state/external.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { SignalRow, SignalTable } from "../contract/dashboard.ts"
import { pointsOf } from "./comparison-charts.ts"
import { endpointTable } from "./endpoints.ts"
import { chartsOf, sampleUnits, withEndpoints } from "./signals.ts"
import { measurementsIn } from "./visits.ts"

/** The table of a rollout's page, for the analysis of a deployment that another system runs. */
export function analysisTable(analysis: ExternalAnalysis, intervals: readonly Interval[]): SignalTable {
  const { spec, verdicts } = analysis
  const metrics = metricsOf(spec)
  const judged = {
    policy: { metrics, signals: { enabled: ["endpoints"], accept: [] } },
    lastEvaluation: { verdicts },
  } as const
  const periods = { ...pointsOf(intervals), markers: [] }
  const rows = verdicts.map(
    (verdict): SignalRow => ({
      ...verdict,
      ...statusOf(analysis, verdict),
      name: verdict.metric,
      detail: verdict.critical ? "critical" : "",
      sampleUnit:
        sampleUnits[metrics.find(({ name }) => name === verdict.metric)?.kind ?? "error-proportion"],
      charts: chartsOf(judged, verdict, periods),
      verdict,
    }),
  )
  return withEndpoints(rows, endpointTable(judged, periods, measurementsIn(intervals)))
}

function statusOf({ outcome }: ExternalAnalysis, { kind }: Verdict): Pick<SignalRow, "tone" | "status"> {
  if (kind === "worse") return { tone: "bad", status: "Regression" }
  if (kind === "ok") return { tone: "ok", status: "OK" }
  if (kind === "nodata") return { tone: "wait", status: "No data" }
  if (outcome === undefined) return { tone: "busy", status: "Collecting" }
  return { tone: outcome === "inconclusive" ? "wait" : "none", status: "Inconclusive" }
}
