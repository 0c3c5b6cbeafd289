import { expect, it } from "vitest"
import { sleep, slowMinute } from "../../src/testing/wait.ts"
import { clusterForTests, smallPapi } from "../support/for-tests.ts"

const cluster = await clusterForTests(1, ([port]) =>
  smallPapi(`regions: [{ name: production, listen: ${port}, size: 1, compare: none, bake: 0s }]\n`),
)

it("calls the only server unreachable when its agent hangs, but not when it is slow", {
  timeout: 5 * slowMinute,
}, async () => {
  cluster.serve()
  const commit = cluster.commit("Open", "none")
  await cluster.add()
  await cluster.climb(commit, "succeeded")
  const { pid = Number.NaN } = await cluster.agent.observe([], AbortSignal.timeout(slowMinute))
  const problems = async () => (await cluster.app()).problems.map(({ part }) => part)
  using _ = { [Symbol.dispose]: () => process.kill(pid, "SIGCONT") }

  process.kill(pid, "SIGSTOP")
  for (const end = performance.now() + 15_000; performance.now() < end; await sleep(250))
    expect(await problems()).not.toContain("server local")
  await expect.poll(problems, { timeout: 2 * slowMinute }).toContain("server local")
})
