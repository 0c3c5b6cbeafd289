import { listOf } from "../model/format-numbers.ts"
import type { Loss } from "../model/losses.ts"
import type { Policy } from "../model/policy.ts"
import { lossIn, type RegionPair } from "./comparison.ts"

/**
 * A proxy's own file may hold the only password of a product. No such file is read, so every release that sends
 * requests past the former entry counts. Even an urgent one waits, because a region cannot keep that password.
 */
export function compareProxies({ live, next, region }: RegionPair): readonly Loss[] {
  if (live.password !== undefined || next.passwordIn(region) !== undefined) return []
  const [before, after] = [entriesOf(live.policy), entriesOf(next.policy)]
  const gone = before.filter((name) => !after.includes(name))
  const exposed = (live.policy.run.compose?.containers ?? []).flatMap(({ name, role, runsOnce }) => {
    const wasBehind = role === "instance" && !runsOnce && !before.includes(name)
    return wasBehind && (!next.policy.run.compose || after.includes(name)) ? name : []
  })
  if (gone.length === 0 || exposed.length === 0) return []
  const because = `requests would reach ${listOf(exposed)} without passing ${listOf(gone)}, so any password that is checked there would no longer protect ${region.name}`
  return [lossIn(live, next, { kind: "password", name: live.region.name, because })]
}

/** The containers that receive requests from the router. */
const entriesOf = ({ run }: Policy): readonly string[] => [
  ...new Set(run.compose?.routes.map(({ service }) => service)),
]
