import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, expect, it } from "vitest"
import { connectAgent, shutdownAgent } from "../../src/agent/client.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { Users } from "../hosts/users.ts"
import { git } from "../support/cluster.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import { progress } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"
import { Supervised } from "./by-hand.ts"
import type { Part } from "./part.ts"
import { impossible, install } from "./systemd.ts"
import { unitsIn, writeUnits } from "./unit.ts"
import { createWorkspace } from "./workspace.ts"

// Flags: --times 20 restarts of each part, and --rate 100 in requests per second.
const times = Number(suiteOption("times") ?? 20)
const rate = Number(suiteOption("rate") ?? 100)

const workspace = createWorkspace("immunity-service")
const { dir, program } = workspace
const data = join(dir, "data")
const units = join(dir, "units")
const [port = 0, listen = 0] = await freePorts(2)
const plane = new ControlPlane({ dir: data, port })
const agentSocket = join(data, "agent/agent.sock")
const agent = connectAgent({ server: "local", socketPath: agentSocket })
const soon = () => AbortSignal.timeout(5_000)
const options = ["--dir", data, "--port", String(port), "--listen", String(listen)]
let parts: readonly Part[] = []
let stopUnits = () => {}

afterAll(() => removeFolder(dir))

it("restarts of control plane, agent and router, started as their units say, fail no request and no instance", async ({
  skip,
}) => {
  let users: Users | undefined
  try {
    await startUnits()
    await until("the control plane", () => plane.call("GET", "/v1/apps"))
    await release("first")
    users = new Users(listen, rate)
    const instances = await running()
    const slowestMs: Record<string, number> = {}
    for (const part of parts) {
      const from = users.seen.length
      for (let done = 0; done < times; done++) await restarted(part, done % 2 ? "SIGTERM" : "SIGKILL")
      slowestMs[part.name] = Math.round(Math.max(...users.seen.slice(from).map(({ ms }) => ms)))
      progress(`${part.name}: restarted ${times} times`)
    }
    expect(await running()).toEqual(instances)
    await release("second")
    await users.stop()
    const failed = users.seen.filter(({ failure }) => failure !== undefined)
    progress(JSON.stringify({ requests: users.seen.length, failed: failed.length, slowestMs }))
    expect(failed).toEqual([])
  } catch (error) {
    for (const part of parts) progress(part.log())
    throw error
  } finally {
    await users?.stop()
    await shutdownAgent(agentSocket, AbortSignal.timeout(60_000)).catch((error: Error) =>
      progress(error.message),
    )
    stopUnits()
  }
  skip(
    process.getuid?.() !== 0,
    "without root, the units ran without their read-only mounts and capabilities",
  )
})

async function startUnits(): Promise<void> {
  const noSystemd = impossible()
  if (noSystemd === undefined) {
    const installed = install(program, options)
    parts = installed.parts
    stopUnits = installed.remove
    return
  }
  progress(`NO SYSTEMD: ${noSystemd}. A loop restarts the command lines of the units, as systemd would`)
  writeUnits(units, program, options)
  mkdirSync(join(data, "router"), { recursive: true })
  chmodSync(data, 0o711)
  const supervised = await Promise.all(unitsIn(units).map((unit) => Supervised.start(unit, workspace)))
  parts = supervised
  stopUnits = () => {
    for (const part of supervised) part.stop()
  }
}

/** Ends the main process of a part, waits for the next one, and makes sure that the others are the same. */
async function restarted(part: Part, signal: NodeJS.Signals): Promise<void> {
  const others = () => parts.filter((one) => one !== part).map(({ pid }) => pid)
  const [before, beside] = [part.pid, others().join()]
  process.kill(before, signal)
  await until(`another ${part.name}`, async () => ([0, before].includes(part.pid) ? undefined : true))
  await until("all parts", async () => {
    await plane.call("GET", "/v1/apps")
    return (await agent.observe(["papi"], soon())).router
  })
  if (others().join() !== beside) throw new Error(`the end of ${part.name} ended another part`)
}

/** All instances with their addresses; an id is never used again. */
async function running(): Promise<readonly string[]> {
  const { instances } = await agent.observe(["papi"], soon())
  return instances.map(({ id, address }) => `${id} ${address}`).sort()
}

async function release(subject: string): Promise<void> {
  const repository = join(dir, "repository")
  if (!existsSync(repository)) {
    cpSync("examples/papi", repository, { recursive: true })
    // The example loses a request now and then; here each failure is ours.
    const server = readFileSync(join(repository, "server.js"), "utf8").replace("0.4 : 0.001", "0.4 : 0")
    writeFileSync(join(repository, "server.js"), server)
    const regions = `regions:\n  - { name: production, listen: ${listen}, size: 2, bake: 0s }\n`
    writeFileSync(
      join(repository, "immunity.yaml"),
      `version: 1\napp: papi\nstart: node server.js\n${regions}`,
    )
    git(repository, "init", "--quiet", "--initial-branch=main")
  }
  writeFileSync(join(repository, "papi.json"), `${JSON.stringify({ flaw: "none", speed: 2, subject })}\n`)
  git(repository, "add", "--all")
  git(repository, "-c", "user.name=Ana", "-c", "user.email=ana@example.com", "commit", "-qm", subject)
  const commit = git(repository, "rev-parse", "HEAD").trim()
  const isServed = (phase: string) => phase === "succeeded" || (phase === "shifting" && subject !== "first")
  if (subject === "first") await plane.call("POST", "/v1/apps", { url: repository, app: "papi" })
  await until(
    `the ${subject} release`,
    // A comparison takes minutes; one that has begun shows that every part does its work.
    async () => (isServed(await phaseOf(plane, commit)) ? true : undefined),
    slowMinute,
    async () => JSON.stringify(await plane.app().catch(String)),
  )
  progress(`the ${subject} release has users`)
}
