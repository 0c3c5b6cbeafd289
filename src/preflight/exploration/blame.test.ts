import { expect, it } from "vitest"
import { policyIn, readProduct } from "../../config/compose/compose.fixture.ts"
import { reportOfFailedStart } from "../../core/exploration/report.ts"
import type { ExplorationSpec, ExploredRelease } from "../../core/model/exploration.ts"
import { unlessStandInsFailed } from "./blame.ts"
import { StartFailure } from "./start-release.ts"

function release(command: string): ExploredRelease {
  const files = { "compose.yml": `services: { web: { image: a, command: "${command}" } }` }
  const { run } = policyIn(
    readProduct({ compose: { services: { web: { role: "instance", port: 80 } } } }, files),
  )
  return { digest: "sha256:0", run, prepare: [] }
}
const specOf = (command: string) =>
  ({ baseline: release("serve $OLD"), candidate: release(command) }) as ExplorationSpec
const report = reportOfFailedStart("it exited")

it("does not blame a release that alone has needed a stand-in", async () => {
  const spec = specOf("serve $OLD $NEW")
  const failure = new StartFailure(spec.candidate, "it exited")

  await expect(unlessStandInsFailed(spec, Promise.resolve(report))).rejects.toThrow("uses NEW,")
  await expect(unlessStandInsFailed(spec, Promise.reject(failure))).rejects.not.toBeInstanceOf(StartFailure)
})

it("blames a release that fails with the stand-ins with which the previous one works", async () => {
  expect(await unlessStandInsFailed(specOf("other $OLD"), Promise.resolve(report))).toBe(report)
})
