import { sumOf } from "../../core/model/counts.ts"
import type { TrafficPoint } from "../../core/model/history.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"
import { productionRegions } from "../../core/state/places.ts"
import { trafficResolution } from "../../ports/traffic-history.ts"
import type { Chart } from "../contract/dashboard.ts"
import type { PageData } from "../contract/pages.ts"
import { rounded } from "./comparison-charts.ts"

const maxPoints = 288

/** A region's request rate, error rate and latency; by default, those of the first production region. */
export function trafficView(
  app: Application,
  all: readonly TrafficPoint[],
  wanted?: string,
): PageData["app"]["traffic"] {
  const region =
    (app.regions.find(({ name }) => name === wanted) ?? productionRegions(app)[0] ?? app.regions[0])?.name ??
    ""
  const points = all.filter((point) => point.region === region)
  const [first, last] = [points[0], points.at(-1)]
  if (!first || !last) return { region, charts: [] }
  const merged = [
    { ...first, at: first.at - first.duration },
    ...merge(points, Math.max(1, (last.at - first.at) / maxPoints)),
  ]
  const markers = Object.values(app.rollouts)
    .filter((rollout) => rollout.region === region && rollout.hadTraffic)
    .flatMap(({ startedAt = 0, release, experiments = [] }) => [
      { at: startedAt, label: shortCommit(release) },
      ...experiments.map((at) => ({ at, label: "Experiment" })),
    ])
    .filter(({ at }) => at >= first.at - first.duration)
  const chart = (title: string, unit: string, read: (point: TrafficPoint) => number | undefined): Chart => ({
    title,
    unit,
    markers,
    times: merged.map(({ at }) => at),
    lines: [
      { label: region, values: merged.map((point) => (point.requests > 0 ? rounded(read(point)) : null)) },
    ],
  })
  return {
    region,
    charts: [
      chart("Requests", "/s", ({ requests, duration }) => (1_000 * requests) / duration),
      chart("Error rate", "%", ({ failed, requests }) => failed / requests),
      chart("p95 latency", "ms", ({ p95Ms }) => p95Ms),
    ],
  }
}

/** Merges points into periods, with the highest latency of each. A point without requests marks a gap. */
function merge(points: readonly TrafficPoint[], width: number): readonly TrafficPoint[] {
  const merged: TrafficPoint[] = []
  for (const group of Map.groupBy(points, ({ at }) => Math.floor(at / width)).values()) {
    const [last, previous] = [group.at(-1), merged.at(-1)]
    if (!last) continue
    const elapsed = last.at - (previous?.at ?? last.at)
    const isAfterGap = elapsed > 2.5 * Math.max(width, trafficResolution, last.duration)
    if (isAfterGap) merged.push({ ...last, at: last.at - elapsed / 2, requests: 0 })
    merged.push({
      ...last,
      // Idle minutes are not stored, but count towards the rate.
      duration: Math.max(
        sumOf(group, ({ duration }) => duration),
        isAfterGap ? 0 : elapsed,
      ),
      requests: sumOf(group, ({ requests }) => requests),
      failed: sumOf(group, ({ failed }) => failed),
      p95Ms: Math.max(...group.flatMap(({ p95Ms }) => p95Ms ?? [])),
    })
  }
  return merged
}
