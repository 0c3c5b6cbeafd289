import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { expect, it } from "vitest"
import { TestRouter } from "../../router/router.fixture.ts"
import { testFolder } from "../../testing/folders.ts"
import { routerContract } from "../../testing/router-contract.ts"
import { pool, routeTo, TestInstance, Users } from "../../testing/router-world.ts"
import { until } from "../../testing/wait.ts"
import { embeddedRouter } from "./embedded.ts"

const program = fileURLToPath(new URL("../../router/process.ts", import.meta.url))

routerContract("the embedded router", async () => {
  const dir = testFolder()
  let child: ChildProcess | undefined
  const start = async () => {
    child = spawn(process.execPath, [program, "--dir", dir], { stdio: ["ignore", "pipe", "inherit"] })
    if (child.stdout) await once(child.stdout, "data")
  }
  const kill = async () => {
    if (!child) return
    child.kill("SIGKILL")
    await once(child, "exit")
  }
  await start()
  return {
    router: embeddedRouter({ dir }),
    async crash() {
      await kill()
      await start()
    },
    reconnect: async () => embeddedRouter({ dir }),
    async close() {
      await kill()
    },
  }
})

it("reports which instances refuse its connections, so that this counts as evidence", async () => {
  const dir = testFolder()
  const child = spawn(process.execPath, [program, "--dir", dir], { stdio: ["ignore", "pipe", "inherit"] })
  const users = new Users()
  const [well, gone] = [await TestInstance.start("well"), await TestInstance.start("gone")]
  try {
    await once(child.stdout, "data")
    const route = routeTo([pool("r1", 100, { well, gone })])
    await gone.stop()
    const router = embeddedRouter({ dir })
    const signal = () => AbortSignal.timeout(30_000)
    const command = { app: "papi", epoch: 1, generation: 1 }
    await router.setRoutes(command, [route], signal())
    expect((await router.state(signal())).refusing).toEqual([])
    const address = (await router.state(signal())).listeners["papi/prod"] ?? ""
    const refusing = await until("it to be left alone", async () => {
      expect((await users.get(address)).status).toBe(200)
      const found = (await router.state(signal())).refusing ?? []
      return found.length > 0 ? found : undefined
    })
    expect(refusing).toEqual(["gone"])
  } finally {
    users.leave()
    await well.stop()
    child.kill("SIGKILL")
    await once(child, "exit")
  }
})

it("reports an unreachable router", async () => {
  const router = embeddedRouter({ dir: join(tmpdir(), "nowhere") })
  const signal = AbortSignal.timeout(30_000)
  await expect(router.state(signal)).rejects.toThrow(/no response from nowhere\/control\.sock/)
  await expect(router.counters(signal)).rejects.toThrow(/no response from nowhere\/stats\.sock/)
})

it("reports kept pools as they were sent, apart from the pools that have weights", async () => {
  const router = embeddedRouter(await TestRouter.open())
  const signal = AbortSignal.timeout(30_000)
  const skew = {
    current: ["r2"],
    kept: [{ ...pool("r1", 0, {}), until: 5_000 }],
    keys: { r2: "secret" },
    pinsAtRest: true as const,
  }
  const route = routeTo([pool("r2", 100, {})], { skew })
  await router.setRoutes({ app: "papi", epoch: 1, generation: 1 }, [route], signal)
  expect((await router.state(signal)).apps.papi?.routes).toEqual([route])
  const down = await router.setRoutes(
    { app: "papi", epoch: 1, generation: 2 },
    [routeTo([], { skew })],
    signal,
  )
  expect(down).toEqual({ kind: "applied" })
})
