import { type Rollout, regionPolicy } from "../state/rollout.ts"

/** Continues "succeeded after 48s", for a rollout whose length followed its evidence or that was rehearsed. */
export function describeEvidence(rollout: Rollout): string {
  const { rehearsing, shifting, baking } = rollout.requests ?? {}
  const live = (shifting ?? baking) === undefined ? undefined : (shifting ?? 0) + (baking ?? 0)
  const count = (n: number | undefined, kind: string): readonly string[] =>
    n ? [`${n.toLocaleString("en-US")} ${kind} ${n === 1 ? "request" : "requests"}`] : []
  const checked = [...count(rehearsing, "rehearsed"), ...count(live, "user")].join(" and ")
  const gaps = [
    ...(live === 0 ? ["no user traffic"] : []),
    ...(rollout.policy.rehearsal && regionPolicy(rollout).compare && !rehearsing ? ["not rehearsed"] : []),
  ]
  return [checked && ` on ${checked}`, ...gaps].join("; ")
}
