import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "csv-parse/sync"
import { bucketOf } from "../../src/core/judge/histogram.ts"
import type { Histogram } from "../../src/core/model/measurement.ts"
import type { Duration } from "../../src/core/model/time.ts"

export const day: Duration = 24 * 3_600_000

/** The circumstances of one application, by the time since it started. Both releases share them. */
export type Noise = {
  readonly name: string
  /** Requests per second. */
  readonly rate: (at: Duration) => number
  readonly slowdown: (at: Duration) => number
  readonly errors: number
  readonly latency: Histogram
}

type Background = {
  readonly probs: readonly number[]
  readonly rpc_latency: readonly { readonly ms: readonly number[] }[]
}

/** The series have one value per five minutes. */
const step: Duration = 5 * 60_000

/**
 * One application for each recorded CPU or latency series. A CPU series stands for a shared dependency, which slows
 * requests down as a queue does: by 1/(1 - utilization).
 */
export function noisesIn(folder: string): readonly Noise[] {
  const cloud = join(folder, "realAWSCloudwatch")
  const load = relative(seriesIn(join(cloud, "elb_request_count_8c0756.csv")))
  const slowdowns = [
    ...readdirSync(cloud)
      .filter((file) => file.includes("_cpu_"))
      .map(
        (file) =>
          [file, seriesIn(join(cloud, file)).map((cpu) => 1 / (1 - Math.min(0.95, cpu / 100)))] as const,
      ),
    [
      "ec2_request_latency",
      seriesIn(join(folder, "realKnownCause/ec2_request_latency_system_failure.csv")),
    ] as const,
  ]
  const { probs, rpc_latency: shapes }: Background = JSON.parse(
    readFileSync(new URL("../judge/public/background.json", import.meta.url), "utf8"),
  )
  return slowdowns.map(([file, series], i) => {
    const [factors, rate] = [relative(series), [2, 20, 200][i % 3] ?? 20]
    const at = (values: readonly number[], time: Duration): number =>
      values[Math.floor(time / step) % values.length] ?? 1
    return {
      name: `${file.replace(/_utilization|\.csv/g, "")} at ${rate}/s`,
      rate: (time) => rate * at(load, time),
      slowdown: (time) => at(factors, time),
      errors: i % 2 === 0 ? 0.001 : 0.01,
      latency: histogramOf(probs, shapes[i % shapes.length]?.ms ?? []),
    }
  })
}

/** No recorded series has failures, so these are generated: a hiccup of 10s to 30s per day, and a monthly outage. */
export function outagesIn(days: number, random: () => number): readonly { from: Duration; to: Duration }[] {
  const some = (count: number, shortest: Duration, longest: Duration) =>
    Array.from({ length: Math.round(count) }, () => {
      const from = random() * (days + 1) * day
      return { from, to: from + shortest + random() * (longest - shortest) }
    })
  return [...some(days, 10_000, 30_000), ...some(days / 30, 60_000, 30 * 60_000)]
}

const seriesIn = (file: string): readonly number[] =>
  parse<{ value: string }>(readFileSync(file), { columns: true }).map(({ value }) => Number(value))

function relative(values: readonly number[]): readonly number[] {
  const median = values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 1
  return values.map((value) => value / median)
}

function histogramOf(probabilities: readonly number[], ms: readonly number[]): Histogram {
  const shares = new Map<number, number>()
  for (const [i, quantile] of ms.slice(1).entries()) {
    const bucket = 4 * Math.floor(bucketOf(quantile) / 4)
    shares.set(bucket, (shares.get(bucket) ?? 0) + (probabilities[i + 1] ?? 0) - (probabilities[i] ?? 0))
  }
  return [...shares]
}
