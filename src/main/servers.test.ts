import { existsSync } from "node:fs"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { newKey } from "../agent/trust/authority.ts"
import { Registry } from "../agent/trust/registry.ts"
import type { Agent } from "../ports/agent.ts"
import { systemClock } from "../providers/clock/system.ts"
import { testFolder } from "../testing/folders.ts"
import { until } from "../testing/wait.ts"
import { openServers } from "./servers.ts"

const log = { info: () => undefined, warn: () => undefined }

async function open(folder: string, listen?: string) {
  const agents = new Map<string, Agent>()
  const servers = await openServers({ folder, listen, clock: systemClock, log, agents })
  onTestFinished(servers.close)
  return { agents, fleet: servers.fleet }
}

it("opens its authority only once another server has joined, and then connects to that server", async () => {
  const folder = join(testFolder(), "servers")
  const running = await open(folder)
  expect(existsSync(join(folder, "authority.pem"))).toBe(false)
  const registry = Registry.open(folder, systemClock)
  const key = newKey().publicKey.export({ type: "spki", format: "pem" }).toString()
  registry.join("a", "127.0.0.1:7301", key, Date.now())
  registry.close()
  await until("the agent of the new server", () => running.agents.get("a"))
  expect([...(await open(folder)).agents.keys()]).toEqual(["a"])
})

it("invites servers when it listens for them", async () => {
  const { fleet } = await open(join(testFolder(), "servers"), "127.0.0.1:0")
  expect(fleet.invite("a", "ana", 60_000).token).toMatch(/^imm1\.a\./)
})
