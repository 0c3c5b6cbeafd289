import type { DirectedScenario } from "./directed-scenario.ts"
import { callScenarios } from "./scenarios/calls.ts"
import { historyScenarios } from "./scenarios/history.ts"
import { instanceScenarios } from "./scenarios/instances.ts"
import { operatorScenarios } from "./scenarios/operators.ts"

const all = { ...callScenarios, ...instanceScenarios, ...operatorScenarios, ...historyScenarios }

export type DirectedScenarioName = keyof typeof all

export const directedScenarios: Readonly<Record<DirectedScenarioName, DirectedScenario>> = all
