import type { DirectedScenario } from "./directed-scenario.ts"
import { callScenarios } from "./scenarios/calls.ts"
import { dataScenarios } from "./scenarios/data.ts"
import { historyScenarios } from "./scenarios/history.ts"
import { instanceScenarios } from "./scenarios/instances.ts"
import { operatorScenarios } from "./scenarios/operators.ts"

const all = {
  ...callScenarios,
  ...instanceScenarios,
  ...operatorScenarios,
  ...historyScenarios,
  ...dataScenarios,
}

export type DirectedScenarioName = keyof typeof all

export const directedScenarios: Readonly<Record<DirectedScenarioName, DirectedScenario>> = all
