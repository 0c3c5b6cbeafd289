import { expect, it } from "vitest"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { appView } from "./app-view.ts"

const hour = 3_600_000

it.each([
  { keepFor: hour, hours: 1 },
  { keepFor: 24 * hour, hours: 12 },
])(
  "open tabs reach the previous release for $hours hours if it is kept for $keepFor ms",
  ({ keepFor, hours }) => {
    const regions = papiPolicy().regions.slice(0, 1)
    const policy = papiPolicy({ regions, skewProtection: 12 * hour, keepFor })
    const world = new CoreWorld()
    for (const commit of ["a1", "b2"]) {
      world.push(commit, policy)
      world.allTheWay()
    }
    const endedAt = world.state.rollouts[2]?.endedAt ?? 0
    const [region] = appView(world.state, 1, [], endedAt).regions
    expect(region?.reachable).toMatchObject([{ until: endedAt + hours * hour }])
  },
)
