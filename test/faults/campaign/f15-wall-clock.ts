import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { clockEnv } from "../../../conformance/support/program.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, withTestbed } from "./support/testbed.ts"

const bakeSeconds = 8
const jumps = ["+3600s", "-600s", "-3600s"]

/** F15: the wall clock of control plane and agent jumps during a bake, which must neither end nor restart. */
async function jump(findings: Findings, scale: Scale): Promise<void> {
  const env: Record<string, string> = {}
  const prepare = (dir: string): void => {
    writeFileSync(join(dir, "clock"), "+0s\n")
  }
  const pipeline = (ports: readonly number[]) => oneRegion(ports).replace("bake: 1s", `bake: ${bakeSeconds}s`)
  await withTestbed(findings, scale, { env, pipeline, prepare }, async (testbed) => {
    const { cluster } = testbed
    Object.assign(env, await clockEnv(join(cluster.dir, "clock")))
    await testbed.begin({ commandsEveryMs: 500 })
    const baked: number[] = []
    for (const by of jumps) {
      scale.log(`F15: ${by} in the middle of a bake`)
      const good = cluster.commit(`before ${by}`, "none")
      await cluster.climb(good, "baking")
      const began = performance.now()
      writeFileSync(join(cluster.dir, "clock"), `${by}\n`)
      await cluster.climb(good, "succeeded")
      const seconds = (performance.now() - began) / 1_000
      baked.push(Math.round(seconds * 10) / 10)
      // The margin is for the part of the bake before it was observed.
      findings.expect(seconds > bakeSeconds * 0.7, `after ${by} it baked ${seconds} s of ${bakeSeconds}`)
      findings.runs += 1
    }
    findings.figures.bakedSeconds = baked
    findings.figures.bakeSeconds = bakeSeconds
    findings.expect((await cluster.app()).locks.length === 0, "a jump of the clock locked something")
    await testbed.checkForStrays()
  })
}

const noClock = async (): Promise<string | undefined> =>
  (await clockEnv("")) ? undefined : "libfaketime is not installed (Debian's package libfaketime)"

export const f15: Fault = {
  id: "F15",
  title: "the wall clock jumps in the middle of a bake",
  missing: noClock,
  run: jump,
}
