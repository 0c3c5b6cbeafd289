import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import type { Rollout } from "../core/state/rollout.ts"
import { CoreWorld, comparedWith, papiPolicy, regionOf, verdict } from "./core-world.ts"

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
    world.evaluate([ok])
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
    world.evaluate([ok])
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

/** A policy with the single production region `prod`, which has two instances and a canary step. */
export const oneRegion = (more: Partial<Policy> = {}, region: Partial<RegionPolicy> = {}): Policy =>
  papiPolicy({
    regions: [
      regionOf("prod", {
        production: true,
        size: 2,
        strategy: "one-at-a-time",
        compare: comparedWith("previous"),
        bake: 60_000,
        ...region,
      }),
    ],
    ...more,
  })

/** Pushes a commit and promotes it through every region; returns its id. */
export function release(world: CoreWorld, id: string, policy: Policy, changed?: readonly string[]): string {
  const commit = world.push(id, policy, changed)
  world.allTheWay()
  return commit
}

/** `["web a1", "worker b2"]`: the instances of `prod` that exist, with the start of their commit ids. */
export const running = (world: CoreWorld): readonly string[] =>
  world
    .instances("prod")
    .map(({ process = "web", release: id }) => `${process} ${id.slice(0, 2)}`)
    .sort()

export function setKey(world: CoreWorld, key: string, plain: string): void {
  world.dispatch({
    type: "configure",
    changes: [{ key, region: undefined, value: { plain } }],
    reason: "test",
  })
}

export function unlockAll(world: CoreWorld): void {
  for (const { id } of world.state.locks)
    world.dispatch({ type: "unlock", lock: id, reason: "test", preventive: undefined })
}
