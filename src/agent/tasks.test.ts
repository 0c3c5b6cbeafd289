import { spawnSync } from "node:child_process"
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join, resolve } from "node:path"
import { afterAll, afterEach, beforeEach, describe, expect, it } from "vitest"
import { computeOn, realEngine } from "../../test/support/engine.ts"
import type { Digest } from "../core/model/ids.ts"
import type { InstanceSpec } from "../core/state/effects.ts"
import type { AgentJob } from "../ports/agent.ts"
import type { Compute } from "../ports/compute.ts"
import { processBuilder } from "../providers/builder/index.ts"
import { systemClock as clock } from "../providers/clock/system.ts"
import { processCompute, scriptCompute } from "../providers/compute/index.ts"
import { contractServer, specOf } from "../testing/compute-world.ts"
import { until } from "../testing/router-world.ts"
import { createAgent, type LocalAgent } from "./agent.ts"
import { artifactFolder, discard } from "./artifacts.ts"
import { processSandbox as sandbox } from "./confine.ts"
import { noRouter } from "./no-router.ts"

const engine = await realEngine(undefined, ["/usr/bin/sh"])
afterAll(() => engine?.close())

const signal = AbortSignal.timeout(600_000)
const path = `${dirname(process.execPath)}:/usr/bin:/bin`
const fence = { app: "papi", epoch: 1, generation: 1 }
const id = "papi-prod-release-r1"
const secret = "-----KEY-----\n$(hunter2) 'ä' \\\n"
const values = { KEY: secret, MODE: "config", PORT: "1", LD_PRELOAD: "x", IMMUNITY_X: "x", "a.b": "x" }
const configuration = {
  version: 1,
  values: Object.fromEntries(Object.entries(values).map(([key, plain]) => [key, { plain }])),
}

for (const provider of ["process", "script", "docker"] as const)
  describe.skipIf(provider === "docker" && !engine)(`tasks on the ${provider} provider`, () => {
    let dir: string
    let digest: Digest
    let compute: Compute
    let agent: LocalAgent

    async function open(): Promise<void> {
      const artifacts = artifactFolder(join(dir, "artifacts"))
      const driver = {
        file: resolve("examples/drivers/processes/driver.mjs"),
        dir: join(dir, "driver"),
        path,
      }
      digest = (await artifacts.add(join(dir, "tree"))).digest
      if (provider === "docker" && engine) [compute, digest] = [computeOn(engine, dir), engine.digest]
      else if (provider === "process") compute = processCompute({ dir, artifacts, clock, path })
      else compute = scriptCompute({ dir, driver, clock, artifactAt: artifacts.at, lookEveryMs: 200 })
      const builder = processBuilder({ sandbox, artifacts, path })
      agent = await createAgent({
        server: "local",
        dir,
        clock,
        artifacts,
        sandbox,
        builder,
        compute,
        router: noRouter,
        path,
      })
    }

    beforeEach(async () => {
      dir = mkdtempSync(join(tmpdir(), "immunity-tasks-"))
      chmodSync(dir, 0o711)
      mkdirSync(join(dir, "tree"))
      writeFileSync(join(dir, "tree", "server.js"), contractServer)
      await open()
    })

    afterEach(async () => {
      const left = await agent.lastInstances()
      await agent.close()
      await discard(dir)
      expect(left).toEqual([])
    })

    async function run(policy: Partial<InstanceSpec["run"]> = {}, timeout = 120_000): Promise<void> {
      const instance = { ...specOf(id, digest, policy), configuration }
      const job = { kind: "task", id, server: "local", timeout, instance } as const
      expect(await agent.runJob(fence, job, undefined, signal)).toEqual({ kind: "done" })
    }
    const log = async (): Promise<string> => (await agent.log({ job: id }, 0, 100_000, signal))?.text ?? ""
    const finished = (): Promise<AgentJob> =>
      until("the task to finish", async () =>
        (await agent.observe(["papi"], signal)).jobs.find(({ state }) => state === "ended"),
      )
    const listening = (): Promise<string> =>
      until("the task to listen", async () => {
        const url = `http://${(await compute.list(signal))[0]?.address ?? "127.0.0.1:0"}`
        return fetch(url).then(
          () => url,
          () => undefined,
        )
      })
    async function restart(changes: object = {}): Promise<void> {
      await agent.close()
      const file = join(dir, "tasks", `${id}.json`)
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), ...changes }))
      await open()
    }

    it("runs shell syntax once, and keeps configuration out of the environment by default", async () => {
      const start = `echo "$PORT" >cache/port && A=one node -p 'process.env.A + " " + process.env.KEY'`
      await Promise.all([1, 2].map(() => run({ start, writable: ["cache"] })))
      expect(await finished()).toMatchObject({ outcome: { kind: "passed" }, exitCode: 0 })
      await run({ start })
      expect(await log()).toBe("one undefined\n")
    })

    it("passes configuration as variables, survives a restart and reports the exit code", async () => {
      await run({ config: "env", env: { MODE: "file" } })
      const url = await listening()
      const { env } = JSON.parse(await (await fetch(`${url}/who`)).text())
      expect(env).toMatchObject({ KEY: secret, MODE: "config" })
      expect(Object.values(env)).not.toContain("x")
      const stored = spawnSync("grep", ["-rl", "--exclude=configuration*.json", "hunter2", dir])
      expect(String(stored.stdout)).toBe("")
      await restart()
      await run()
      expect(await agent.observe(["papi"], signal)).toMatchObject({
        instances: [],
        jobs: [{ state: "running" }],
      })
      await fetch(`${url}/crash`).catch(() => undefined)
      expect(await finished()).toMatchObject({
        outcome: { because: "ended with exit code 7: up" },
        exitCode: 7,
      })
      expect(await log()).toBe("up\n")
    })

    it("fails at its timeout, even if it then exits with code 0", async () => {
      await run()
      await listening()
      await restart({ startedAt: 0 })
      expect((await finished()).outcome).toMatchObject({
        because: expect.stringContaining("timed out after 120s"),
      })
    })

    if (provider === "process") {
      it("fails after a reboot", async () => {
        await run()
        await listening()
        await restart({ bootId: "earlier" })
        expect((await finished()).outcome).toMatchObject({
          because: expect.stringContaining("server reboot"),
        })
      })

      it("fails with the reason when it cannot start", async () => {
        await run({ pod: { hostAliases: [] } })
        expect((await finished()).outcome).toMatchObject({
          because: expect.stringContaining("could not start: run.pod"),
        })
      })
    }

    if (provider === "script")
      it("waits for capacity, and is requested again after a restart", async () => {
        writeFileSync(join(dir, "driver", "most-instances"), "0")
        await run({ start: "true" })
        await restart()
        expect((await agent.observe(["papi"], signal)).jobs).toEqual([])
        writeFileSync(join(dir, "driver", "most-instances"), "1")
        await run({ start: "true" })
        expect((await finished()).outcome).toEqual({ kind: "passed" })
      })
  })
