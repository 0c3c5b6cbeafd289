import type { Observation } from "../../core/model/measurement.ts"
import type { MetricsSource } from "../../ports/metrics.ts"
import type { RequestToRepeat } from "./messages.ts"
import { maxRequests } from "./mirror-comparer.ts"
import { SenderProcess } from "./sender-process.ts"

/** Compares responses of stable instances and the candidate, for requests that the router copied or the metric lists. */
export function responsesMetrics(): MetricsSource & { readonly pid: () => number | undefined } {
  const comparer = new SenderProcess<Observation>()
  let turn = 0
  return {
    pid: () => comparer.pid,
    async observe({ app, metric, addresses, against = {}, copied = [] }, signal) {
      const { source } = metric
      if (source.type !== "answers")
        throw new Error(`metric ${metric.name} comes from ${source.type}, not from response comparison`)
      if (Object.keys(addresses).length === 0 || Object.keys(against).length === 0) return undefined
      const real = copied
        .slice(-maxRequests)
        .map(({ method, target, headers }): RequestToRepeat => ({ method, target, headers }))
      const listed: RequestToRepeat[] = []
      for (let i = real.length; i < maxRequests && source.ask.length > 0; i++)
        listed.push({ method: "GET", target: source.ask[turn++ % source.ask.length] ?? "/", headers: {} })
      const requests = [...real, ...listed]
      if (requests.length === 0) return { kind: "answers", compared: 0, paths: [] }
      return comparer.run({ compare: { app, candidates: addresses, stable: against, requests } }, signal)
    },
  }
}
