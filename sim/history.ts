import type { UsageRecord } from "../src/core/judge/usage/usage-record.ts"
import type { ProcessPoint, TrafficPoint } from "../src/core/model/history.ts"
import type { Dependencies } from "../src/engine/dependencies.ts"
import { TrafficRecorder } from "../src/engine/history/traffic-recorder.ts"
import type { Clock } from "../src/ports/clock.ts"
import { type TrafficHistory, trafficResolution } from "../src/ports/traffic-history.ts"

/** The stored history of a world's only application. A point that arrives twice is kept once. */
export class HistoryModel {
  readonly traffic = new Map<string, TrafficPoint>()
  readonly processes = new Map<string, ProcessPoint>()
  /** By region. */
  readonly usage = new Map<string, UsageRecord | undefined>()
}

/** Starts the production recorder of one life of a control plane; `stored` makes a call to the store. */
export function recordHistory(
  { traffic, processes, usage }: HistoryModel,
  clock: Clock,
  stored: <T>(verb: string, act: () => T) => Promise<T>,
): Dependencies["history"] {
  const store: TrafficHistory = {
    add: (byApp) =>
      stored("add-traffic", () => {
        for (const point of [...byApp.values()].flat()) traffic.set(`${point.region} ${point.at}`, point)
      }),
    read: () => stored("read-traffic", () => oldestFirst(traffic)),
    addProcesses: (_app, points) =>
      stored("add-processes", () => {
        for (const point of points) processes.set(`${point.pool} ${point.process} ${point.at}`, point)
      }),
    readProcesses: () => stored("read-processes", () => oldestFirst(processes)),
    saveUsage: (_app, region, record) => stored("save-usage", () => void usage.set(region, record)),
    readUsage: (_app, region) => stored("read-usage", () => usage.get(region)),
    // No world lasts as long as the retention period.
    prune: () => Promise.resolve(),
  }
  const recorder = new TrafficRecorder(store, clock)
  void saveEveryMinute(recorder, clock)
  return { traffic: recorder, store }
}

/** Replaces `run`: after writing, `save` waits for the real event loop, which stands still while a world runs. */
async function saveEveryMinute(recorder: TrafficRecorder, clock: Clock): Promise<void> {
  for (;;) {
    await clock.sleep(trafficResolution)
    recorder.save().catch(() => undefined)
  }
}

const oldestFirst = <T extends { readonly at: number }>(points: ReadonlyMap<string, T>): readonly T[] =>
  [...points.values()].sort((a, b) => a.at - b.at)
