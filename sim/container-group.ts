// The start of an instance that is a group of containers. The agent's own rule decides each step.
import { type MemberFacts, type MemberRules, nextStartStep } from "../src/core/model/compose/start-order.ts"
import type { Chance } from "./random.ts"
import type { Nature } from "./scenario.ts"

/** Times are infinite for what never happens. `fault`: the container that has ended the group. */
export type GroupStart = {
  readonly readyAt: number
  /** From when all of its servers work, whatever the agent believes. */
  readonly worksAt: number
  readonly endedAt: number | undefined
  readonly fault: string | undefined
}

type Run = { readonly doneAt: number; readonly exits: boolean; readonly failures: number }

const members: readonly MemberRules[] = [
  { name: "migrate", runsOnce: true, dependsOn: [] },
  { name: "api", dependsOn: [{ name: "migrate", condition: "completed" }] },
  { name: "web", dependsOn: [] },
  { name: "proxy", restarts: true, dependsOn: [{ name: "web", condition: "started" }] },
]
const never = Number.POSITIVE_INFINITY

/** A bad release has its fault in one container. `mayBeKilled`: a good container may be killed while it starts. */
export function startGroup(
  id: string,
  nature: Nature,
  from: number,
  chance: Chance,
  mayBeKilled: boolean,
): GroupStart {
  const culprit = chance.pick(`culprit:${id}`, members).name
  const killed =
    mayBeKilled && chance.chance(`part killed:${id}`, 0.1)
      ? chance.pick(`part:${id}`, members).name
      : undefined
  const runs = new Map<string, Run>()
  let now = from
  const factsOf = (name: string): MemberFacts => {
    const run = runs.get(name)
    if (!run) return { state: "created" }
    if (now < run.doneAt) return { state: "running", problem: "it is starting" }
    if (!run.exits && name !== "migrate") return { state: "running", problem: undefined }
    return { state: "ended", hasSucceeded: !run.exits, failures: run.failures }
  }
  for (;;) {
    const step = nextStartStep(members, factsOf)
    const works = members.map(
      ({ name }) => (runs.get(name)?.exits === false ? runs.get(name)?.doneAt : never) ?? never,
    )
    if (step.kind === "ready")
      return { readyAt: now, worksAt: Math.max(...works), endedAt: undefined, fault: undefined }
    if (step.kind === "fail") return { readyAt: never, worksAt: never, endedAt: now, fault: step.name }
    for (const name of step.kind === "start" ? step.names : []) {
      const failures = (runs.get(name)?.failures ?? -1) + 1
      const hangs = name === culprit && nature === "never-healthy"
      const exits = (name === culprit && nature === "crashes") || (name === killed && failures === 0)
      runs.set(name, {
        doneAt: hangs ? never : now + chance.between(`start:${id}:${name}`, 100, 1_200),
        exits,
        failures,
      })
    }
    if (step.kind === "wait")
      now = Math.min(...[...runs.values()].map(({ doneAt }) => (doneAt > now ? doneAt : never)))
    if (now === never) return { readyAt: never, worksAt: never, endedAt: undefined, fault: undefined }
  }
}
