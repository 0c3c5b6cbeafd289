import { expect, it } from "vitest"
import { signalNames } from "../core/model/signal-table.ts"
import { enabledSignals } from "../core/model/signals.ts"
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
  [
    "signals: { log_errors: false, cpu_usage: false }",
    signalNames.filter((name) => name !== "log_errors" && name !== "cpu_usage"),
  ],
  ["signals: { endpoints: false, content: true }", ["log_errors", "memory_growth", "cpu_usage", "content"]],
  ["signals: none", []],
  ["metrics: none", []],
  ["judge: kayenta", []],
  ["metrics: { http: false }\nsignals: { endpoints: true }", ["endpoints"]],
  ["router: haproxy", ["log_errors", "memory_growth", "cpu_usage"]],
  ["run: { health: none }", ["log_errors"]],
])("the signals with %j", (keys, enabled) => {
  expect(enabledSignals(policyWith(keys).signals)).toEqual(enabled)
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

it("keeps the names that released versions lack out of the list that they read", () => {
  expect(policyWith("").signals?.enabled).toEqual(["endpoints", "log_errors", "memory_growth", "cpu_usage"])
})

const withMetric = (keys: string, more = "") =>
  policyWith(`metrics: { list: { orders: { ${keys} } } }\n${more}`)

it("a metric can name an endpoint", () => {
  expect(withMetric("endpoint: POST /checkout").metrics.at(-1)).toMatchObject({
    source: { type: "visitors", endpoint: "POST /checkout" },
    worse: "down",
    critical: false,
    tolerateRatio: 0.2,
  })
  const own = withMetric("endpoint: POST /graphql#Cancel, worse: up, critical: true, tolerate: [10%, 1pp]")
  expect(own.metrics.at(-1)).toMatchObject({
    source: { endpoint: "POST /graphql#Cancel" },
    worse: "up",
    critical: true,
    tolerateRatio: 0.1,
    tolerateDelta: 0.01,
  })
})

it.each([
  ["endpoint: /checkout", "", '"/checkout" is not an endpoint; write a method and a path'],
  ['endpoint: "POST /checkout?step=2"', "", "without a query"],
  ["endpoint: GET /orders/17", "", "write :id instead of 17"],
  ['endpoint: "GET /orders/<int:pk>/"', "", "write :id instead of <int:pk>"],
  ['endpoint: "GET /orders/[id]"', "", "write :id instead of [id]"],
  ["endpoint: POST /checkout, min: 5", "", "does not support min"],
  ["endpoint: POST /checkout, source: log", "", "does not support source"],
  ["endpoint: POST /checkout, tolerate: 20ms", "", "cannot tolerate 20ms"],
  ["endpoint: POST /checkout", "router: haproxy", "only the built-in router counts visitors"],
  ["endpoint: POST /checkout", "run: { health: none }", "a worker has no visitors"],
])("rejects the metric { %s } %s", (keys, more, message) => {
  expect(() => withMetric(keys, more)).toThrow(message)
})

it("a metric that names an endpoint cannot replace a default", () => {
  expect(() => policyWith("metrics: { list: { crashes: { endpoint: POST /a } } }")).toThrow(
    "would replace the default",
  )
})
