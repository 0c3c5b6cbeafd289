import type { Rollout } from "../core/rollout/rollout.ts"
import { CoreWorld, papiPolicy, verdict } from "./core-world.ts"

const ok = verdict("ok", true)

/** A world in which a first release serves everywhere. */
export function served(policy = papiPolicy()): CoreWorld {
  const world = new CoreWorld()
  world.push("a1", policy)
  world.allTheWay()
  return world
}

/** The same with a second release, which has half of the traffic at prod3 and is being compared. */
export function atProd3(
  policy = papiPolicy(),
  changed?: readonly string[],
  previous = papiPolicy(),
): { readonly world: CoreWorld; readonly commit: string; readonly rollout: () => Rollout } {
  const world = served(previous)
  const commit = world.push("b2", policy, changed)
  for (let i = 0; i < 10; i++) {
    world.settle()
    world.approveAll()
    const prod3 = active(world, "prod3")
    if (prod3?.phase.name === "shifting") break
    world.look([ok])
  }
  world.settle()
  const rollout = () => active(world, "prod3") ?? newest(world, "prod3")
  if (rollout().phase.name !== "shifting") throw new Error(`prod3 is ${rollout().phase.name}`)
  return { world, commit, rollout }
}

/** The same with a second release, which waits at the gate of prod3. */
export function atGate(): { readonly world: CoreWorld; readonly commit: string } {
  const world = served()
  const commit = world.push("b2", papiPolicy())
  for (let i = 0; i < 10 && !active(world, "prod3"); i++) {
    world.settle()
    world.look([ok])
  }
  return { world, commit }
}

export const active = (world: CoreWorld, region: string): Rollout | undefined => {
  const number = world.state.regions.find((known) => known.name === region)?.active
  return number === undefined ? undefined : world.state.rollouts[number]
}

export function newest(world: CoreWorld, region: string): Rollout {
  const found = Object.values(world.state.rollouts)
    .filter((rollout) => rollout.region === region)
    .at(-1)
  if (!found) throw new Error(`no rollout in ${region}`)
  return found
}

export const weights = (world: CoreWorld, region: string) =>
  world.state.regions.find((known) => known.name === region)?.weights
