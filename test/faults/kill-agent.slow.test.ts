import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Readable } from "node:stream"
import { beforeAll, describe, expect, it } from "vitest"
import type { AgentInstance } from "../../src/ports/agent.ts"
import { until } from "../../src/testing/wait.ts"
import { specOf } from "../../src/tools/driver-check/compute-world.ts"
import { agentForTests } from "./agent-process.ts"

const signal = AbortSignal.timeout(600_000)
const commit = "a".repeat(40)
const fence = { app: "papi", epoch: 1, generation: 1 }

describe("an agent that is killed", () => {
  const { dir, agent, spawnAgent, start, kill, errorOutput } = agentForTests()

  beforeAll(() => {
    mkdirSync(join(dir, "tree"))
    writeFileSync(
      join(dir, "tree", "server.js"),
      'require("http").createServer((q, a) => a.end(String(process.pid))).listen(process.env.PORT, "127.0.0.1")\n',
    )
  })

  const build = async (id: string, command: string): Promise<void> => {
    const tar = execFileSync("tar", ["-c", "-C", join(dir, "tree"), "."])
    await agent.putSource(fence, commit, Readable.from([tar]), signal)
    const request = { server: "local", timeout: 60_000, commit, output: ".", network: "none" } as const
    await agent.runJob(fence, { kind: "build", id, command, ...request }, undefined, signal)
  }

  const outcome = (id: string) =>
    until(
      `${id} to end`,
      async () => (await agent.observe(["papi"], signal)).jobs.find((job) => job.id === id)?.outcome,
    )

  const ready = (id: string): Promise<AgentInstance> =>
    until(`${id} to be ready`, async () =>
      (await agent.observe(["papi"], signal)).instances.find(
        (instance) => instance.id === id && instance.state === "ready",
      ),
    )

  it("adopts its running instances again and starts no additional ones", async () => {
    await build("first", "true")
    const built = await outcome("first")
    if (built.kind !== "built") throw new Error(JSON.stringify(built))
    const instance = { ...specOf("prod-1", built.digest), release: commit }
    expect(await agent.startInstance(fence, instance, signal)).toEqual({ kind: "done" })
    const { address } = await ready("prod-1")
    const pid = await text(address)
    const router = (await agent.observe(["papi"], signal)).router?.pid
    await kill()
    expect(await text(address)).toBe(pid)
    start()
    expect((await ready("prod-1")).address).toBe(address)
    expect(await text(address)).toBe(pid)
    expect((await agent.observe(["papi"], signal)).router?.pid).toBe(router)
    expect(await agent.startInstance(fence, instance, signal)).toEqual({ kind: "done" })
    expect((await agent.observe(["papi"], signal)).instances).toHaveLength(1)
    expect(await agent.fence("papi", 0, signal)).toMatchObject({ kind: "refused" })
    await agent.releaseInstance(fence, "prod-1", 0, signal)
    expect(await agent.stopInstance(fence, "prod-1", 1_000, signal)).toEqual({ kind: "done" })
    expect(await agent.startInstance(fence, instance, signal)).toMatchObject({ kind: "refused" })
  })

  it("a second agent on its folder is refused before it touches anything", async () => {
    await build("long", "sleep 3")
    const second = spawnAgent()
    const code = await new Promise((resolve) => second.once("close", resolve))
    expect(code).not.toBe(0)
    expect(errorOutput()).toContain("another agent is already using")
    expect((await outcome("long")).kind).toBe("built")
  })

  it.runIf(process.platform === "linux")(
    "takes its builds down with it, and the next agent accepts them again",
    async () => {
      const mark = `47${process.pid}`
      await build("cut", `setsid sleep ${mark} & sleep ${mark}`)
      await until("the build to run", async () => (sleepers(mark).length >= 2 ? true : undefined))
      await kill()
      await until("the build to end", async () => (sleepers(mark).length === 0 ? true : undefined))
      start()
      const { jobs } = await until("the next agent", () =>
        agent.observe(["papi"], signal).catch(() => undefined),
      )
      expect(jobs.map(({ id }) => id)).not.toContain("cut")
      await build("cut", "true")
      expect((await outcome("cut")).kind).toBe("built")
    },
  )
})

const text = async (address: string | undefined): Promise<string> =>
  (await fetch(`http://${address}/`)).text()

const sleepers = (seconds: string): readonly string[] =>
  readdirSync("/proc").filter((pid) => {
    try {
      return (
        existsSync(`/proc/${pid}`) && readFileSync(`/proc/${pid}/cmdline`, "utf8") === `sleep\0${seconds}\0`
      )
    } catch {
      return false
    }
  })
