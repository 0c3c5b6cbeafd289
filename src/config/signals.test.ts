import { expect, it } from "vitest"
import { signalNames } from "../core/model/signals.ts"
import { readPolicy } from "./read-policy.ts"
import { unavailableProtections } from "./signals.ts"

function policyWith(keys: string) {
  const read = readPolicy(
    `version: 1\napp: shop\nstart: x\nregions: [{ name: p, listen: 8000 }]\n${keys}\n`,
    { file: "immunity.yaml" },
  )
  if ("problems" in read) throw new Error(read.problems[0]?.message)
  return read.policy
}

it.each([
  ["", signalNames],
  ["signals: { log_errors: false, cpu_usage: false }", ["endpoints", "memory_growth"]],
  ["signals: none", undefined],
  ["metrics: none", undefined],
  ["judge: kayenta", undefined],
  ["metrics: { http: false }\nsignals: { endpoints: true }", ["endpoints"]],
  ["router: haproxy", ["log_errors", "memory_growth", "cpu_usage"]],
  ["run: { health: none }", ["log_errors"]],
])("the signals with %j", (keys, enabled) => {
  expect(policyWith(keys).signals?.enabled).toEqual(enabled)
})

it("intended changes can be declared without a mirror", () => {
  const { signals, metrics } = policyWith('answers: { accept: ["GET /old/* status", memory] }')
  expect(signals?.accept).toEqual(["GET /old/* status", "memory"])
  expect(metrics.map(({ name }) => name)).not.toContain("answers")
  expect(() => policyWith('answers: { accept: ["GET /old"] }')).toThrow('"GET /old" is not a change')
})

it("a decision table can name a signal", () => {
  const table =
    "decisions: { default: advance, rules: [{ id: a, when: { metric: { log_errors: worse } }, then: rollback }] }"
  expect(policyWith(table).decisions.rules).toHaveLength(1)
  expect(() => policyWith(`${table}\nsignals: none`)).toThrow("log_errors")
})

it("other routers list what they cannot provide", () => {
  expect(unavailableProtections(policyWith(""))).toEqual([])
  expect(unavailableProtections(policyWith("router: haproxy")).join()).toContain("endpoints")
  expect(unavailableProtections(policyWith("router: gateway")).join()).toMatch(/endpoints.*memory_growth/)
})
