import { afterEach, beforeEach, describe, it } from "vitest"
import { computeRules } from "../tools/driver-check/compute-rules.ts"
import { type ComputeUnderTest, ComputeWorld } from "../tools/driver-check/compute-world.ts"

/** The rules of a compute driver, as tests. `without`: families that do not apply, since a skip fails the run. */
export function computeContract(
  name: string,
  open: () => Promise<ComputeUnderTest>,
  { without = [] }: { readonly without?: readonly string[] } = {},
): void {
  describe(`${name} keep the promises of a compute driver`, () => {
    let world: ComputeWorld

    beforeEach(async () => {
      world = new ComputeWorld(await open())
    })
    afterEach(async () => {
      await world.clear()
      await world.under.close()
    })

    for (const { title, keep, cannot } of computeRules.filter(({ family }) => !without.includes(family)))
      it(title, async (test) => {
        const because = cannot?.(world)
        if (because !== undefined) test.skip(because)
        await keep(world)
      })
  })
}
