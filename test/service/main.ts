import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { connectAgent, shutdownAgent } from "../../src/agent/client.ts"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { Users } from "../hosts/users.ts"
import { git } from "../support/cluster.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import { reportSkipped } from "../support/skip.ts"
import { Supervised } from "./by-hand.ts"
import type { Part } from "./part.ts"
import { impossible, install } from "./systemd.ts"
import { unitsIn, writeUnits } from "./unit.ts"
import { createWorkspace } from "./workspace.ts"

/**
 * Restarts control plane, agent and router again and again under load, started as the units of `immunity
 * service install` say: node test/service/main.ts [--times 20] [--rate 100]
 */
const { values: given } = parseArgs({
  options: { times: { type: "string", default: "20" }, rate: { type: "string", default: "100" } },
})
const say = (line: string): void =>
  void process.stderr.write(`${new Date().toISOString().slice(11, 19)}  ${line}\n`)

const isRoot = process.getuid?.() === 0
const noSystemd = impossible()
if (noSystemd !== undefined) {
  say(`NO SYSTEMD: ${noSystemd}. A loop restarts the command lines of the units, as systemd would`)
  if (!isRoot) reportSkipped("without root: read-only mounts and capabilities of the units")
}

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
let end = () => {}
let users: Users | undefined

try {
  if (noSystemd === undefined) {
    const installed = install(program, options)
    parts = installed.parts
    end = installed.remove
  } else {
    writeUnits(units, program, options)
    mkdirSync(join(data, "router"), { recursive: true })
    chmodSync(data, 0o711)
    const supervised = await Promise.all(unitsIn(units).map((unit) => Supervised.start(unit, workspace)))
    parts = supervised
    end = () => {
      for (const part of supervised) part.stop()
    }
  }
  await until("the control plane", () => plane.ask("GET", "/v1/apps"))
  await release("first")
  users = new Users(listen, Number(given.rate))
  const instances = await running()
  const slowest: Record<string, number> = {}
  for (const part of parts) {
    const from = users.seen.length
    for (let times = 0; times < Number(given.times); times++)
      await restarted(part, times % 2 ? "SIGTERM" : "SIGKILL")
    slowest[part.name] = Math.round(Math.max(...users.seen.slice(from).map(({ ms }) => ms)))
    say(`${part.name}: restarted ${given.times} times`)
  }
  const same = JSON.stringify(await running()) === JSON.stringify(instances)
  await release("second")
  await users.stop()
  const failed = users.seen.filter(({ failure }) => failure !== undefined)
  for (const { at, failure } of failed.slice(0, 10))
    say(`failed at ${new Date(at).toISOString()}: ${failure}`)
  const found = {
    requests: users.seen.length,
    failed: failed.length,
    slowestMs: slowest,
    instancesLivedOn: same,
  }
  process.stdout.write(`${JSON.stringify(found)}\n`)
  process.exitCode = failed.length === 0 && same ? 0 : 1
} finally {
  await users?.stop()
  if (process.exitCode !== 0) for (const part of parts) say(part.log())
  await shutdownAgent(agentSocket, AbortSignal.timeout(60_000)).catch((error: Error) => say(error.message))
  end()
  removeFolder(dir)
}

/** Ends the main process of a part, waits for the next one, and makes sure that the others are the same. */
async function restarted(part: Part, signal: NodeJS.Signals): Promise<void> {
  const others = () => parts.filter((one) => one !== part).map(({ pid }) => pid)
  const [before, beside] = [part.pid, others().join()]
  process.kill(before, signal)
  await until(`another ${part.name}`, async () => ([0, before].includes(part.pid) ? undefined : true))
  await until("all parts", async () => {
    await plane.ask("GET", "/v1/apps")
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
  if (subject === "first") await plane.ask("POST", "/v1/apps", { url: repository, app: "papi" })
  await until(
    `the ${subject} release`,
    // A comparison takes minutes; one that has begun shows that every part does its work.
    async () => (isServed(await phaseOf(plane, commit)) ? true : undefined),
    slowMinute,
    async () => JSON.stringify(await plane.app().catch(String)),
  )
  say(`the ${subject} release has users`)
}
