import { expect, it } from "vitest"
import { exportComparison, hasIntervals } from "../src/engine/analysis/comparison-export.ts"
import { digestOf, type Proof, verify } from "../src/engine/learning/verify.ts"
import type { Evidence } from "../src/ports/evidence.ts"
import type { Cluster } from "./cluster.ts"
import { runScenario, world } from "./edge-cases.ts"

it.each([
  ["errors", "rolled-back", 150],
  ["good", "succeeded", 200],
] as const)("finds each changed number in a proof: %s, %s", async (nature, phase, leastNumbers) => {
  const { cluster, second } = await runScenario(world(nature))
  expect(second).toBe(phase)
  const proof = await lastProof(cluster)
  expect(proof.looks.length).toBeGreaterThan(0)
  expect(verify(proof).differences).toEqual([])

  const numbers = numbersIn(proof)
  expect(numbers.length).toBeGreaterThan(leastNumbers)
  for (const path of numbers) {
    const changed = structuredClone(proof)
    increment(changed, path)
    expect(verify(changed).differences.length, path.join(".")).toBeGreaterThan(0)
  }
})

/** The proof of the last rollout in production, as the API sends it. */
async function lastProof({ check, store }: Cluster): Promise<Proof> {
  const state = check.log.state("papi")
  const rollout = Object.values(state?.rollouts ?? {}).findLast(({ region }) => region === "prod")
  if (!state || !rollout) throw new Error("there is no rollout in prod")
  const intervals: Evidence["intervals"] = async (app, number, stage) => store.intervals(app, number, stage)
  const stages = await Promise.all(
    (["shifting", "baking"] as const).map((stage) => exportComparison({ intervals }, state, rollout, stage)),
  )
  const evaluations = (store.streams.get("papi") ?? []).flatMap(({ event }) =>
    event.type === "evaluated" && event.rollout === rollout.number
      ? [store.get(event.evaluation.evidence)]
      : [],
  )
  const proof: Proof = {
    rollout: `papi#${rollout.number}`,
    stages: stages.filter(hasIntervals).map((lines) => ({ lines, digests: lines.map(digestOf) })),
    // The simulated store has a cheaper hash than the real one.
    looks: evaluations.map((evidence) => ({ hash: digestOf(evidence), evidence })),
  }
  return JSON.parse(JSON.stringify(proof)) as Proof
}

/** The paths of all numbers in a value. */
const numbersIn = (value: unknown, path: readonly string[] = []): readonly (readonly string[])[] =>
  typeof value === "number"
    ? [path]
    : typeof value === "object" && value !== null
      ? Object.entries(value).flatMap(([key, item]) => numbersIn(item, [...path, key]))
      : []

function increment(value: unknown, path: readonly string[]): void {
  const inside = path.slice(0, -1).reduce((found, key) => (found as Record<string, unknown>)[key], value)
  const holder = inside as Record<string, number>
  const key = path.at(-1) ?? ""
  holder[key] = (holder[key] ?? 0) + 1
}
