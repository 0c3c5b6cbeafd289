import type { EndpointCounts, SignalData } from "../../model/signals.ts"

export type EndpointData = Extract<SignalData, { kind: "endpoints" }>

/** The part of an interval that belongs to one signal, without the endpoints that have no such feature. */
export const withFeatures = (data: EndpointData, isKept: (feature: string) => boolean): EndpointData => ({
  ...data,
  canary: filtered(data.canary, isKept),
  baseline: filtered(data.baseline, isKept),
})

const filtered = (endpoints: EndpointCounts, isKept: (feature: string) => boolean): EndpointCounts =>
  Object.fromEntries(
    Object.entries(endpoints).flatMap(([name, counts]) => {
      const kept = Object.entries(counts).filter(([feature]) => isKept(feature))
      return kept.length > 0 ? [[name, Object.fromEntries(kept)]] : []
    }),
  )

/** Sorted, because storing an interval reorders its keys and a replay must assign the same shares of alpha. */
export const endpointsIn = ({ canary, baseline }: EndpointData): readonly string[] =>
  Object.keys({ ...baseline, ...canary }).sort()
