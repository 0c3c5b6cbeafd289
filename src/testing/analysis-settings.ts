import type { AnalysisSettings } from "../core/state/external.ts"

export const analysisSettings: AnalysisSettings = {
  url: "http://prometheus.example.com",
  preset: "otel",
  windowMs: 300_000,
  intervalMs: 30_000,
  delayMs: 0,
  warmupMs: 0,
  errors: { ratio: 0.2, delta: 0.005 },
  latency: { ratio: 0.25, delta: 20 },
}
