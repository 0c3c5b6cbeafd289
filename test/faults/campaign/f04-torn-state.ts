import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { errorText } from "../../../src/lib/error-text.ts"
import { routers } from "../../../src/providers/router/index.ts"
import { StateFile } from "../../../src/router/control/state-file.ts"
import { sleep, until } from "../../../src/testing/wait.ts"
import { freePorts } from "../../../src/tools/demo/free-ports.ts"
import { temporaryFolder } from "../../../src/tools/demo/leftovers.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"

/** A program that writes states continuously and prints the number of each acknowledged one. */
const writer = `
import { writeSync } from "node:fs"
import { StateFile } from ${JSON.stringify(new URL("../../../src/router/control/state-file.ts", import.meta.url).href)}
const file = new StateFile(process.argv[1])
const { routingState } = await file.load()
let generation = routingState.apps.papi?.generation ?? 0
for (;;) {
  generation += 1
  const routes = []
  await file.save({ ...routingState, apps: { papi: { epoch: 1, generation, digest: "", routes } }, ports: {}, tombstones: { papi: Array.from({ length: 200 }, (_, i) => "papi-" + i) } })
  writeSync(1, generation + "\\n")
}`

/**
 * F4: writers of the router's state file are killed, and files are cut or changed at random. A router that
 * starts from them is never empty and has at least everything that was acknowledged.
 */
async function tear(findings: Findings, scale: Scale): Promise<void> {
  const runs = scale.runs ?? (scale.quick ? 100 : 1_000)
  const kills = Math.ceil(runs / 10)
  const dir = temporaryFolder("immunity-torn")
  try {
    scale.log(`F4: ${kills} writers are killed while they write`)
    for (let kill = 0; kill < kills; kill++) await killWriter(dir, kill, findings)
    scale.log(`F4: ${runs - kills} files are cut or changed`)
    for (let damage = kills; damage < runs; damage++) await damageFile(dir, damage, findings)
    for (let boot = 0; boot < (scale.quick ? 2 : 10); boot++) await bootTorn(findings, boot)
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
  findings.figures.writersKilled = kills
  findings.figures.filesDamaged = runs - kills
}

async function killWriter(dir: string, kill: number, findings: Findings): Promise<void> {
  const child = spawn(process.execPath, ["--input-type=module", "-e", writer, dir], {
    stdio: ["ignore", "pipe", "inherit"],
  })
  let output = ""
  child.stdout.on("data", (chunk: Buffer) => {
    // Kill it at a random point of the next write.
    if (output === "") setTimeout(() => child.kill("SIGKILL"), 5 + ((kill * 7) % 30))
    output += chunk.toString()
  })
  await once(child, "close")
  if (output === "") throw new Error("the writer exited before it had saved a state")
  const acknowledged = Number(output.slice(0, output.lastIndexOf("\n")).split("\n").at(-1) ?? 0)
  const began = performance.now()
  const { routingState } = await new StateFile(dir).load()
  findings.recoveries.push(performance.now() - began)
  findings.runs += 1
  const found = routingState.apps.papi?.generation ?? 0
  if (found < acknowledged) {
    findings.lostEvents += 1
    findings.expect(false, `state ${acknowledged} was acknowledged and ${found} was found`)
  }
}

async function damageFile(dir: string, number: number, findings: Findings): Promise<void> {
  const file = join(dir, "state.json")
  const whole = readFileSync(file)
  const at = (number * 7_919) % whole.length
  const torn = number % 2 === 0 ? whole.subarray(0, at) : Buffer.from(whole)
  if (number % 2 === 1) torn[at] = (torn[at] ?? 0) ^ (1 << (number % 8))
  writeFileSync(file, torn)
  const { routingState, degraded } = await new StateFile(dir).load()
  findings.runs += 1
  findings.expect(routingState.apps.papi !== undefined, `it starts empty, damaged at byte ${at}`)
  findings.expect(degraded !== undefined, `nobody notices the damage at byte ${at}`)
  writeFileSync(file, whole)
}

/** Starts the real router from a torn file, without a control plane. */
async function bootTorn(findings: Findings, boot: number): Promise<void> {
  const dir = temporaryFolder("immunity-torn-boot")
  const upstream = createServer((_, response) => response.end("well")).listen(0, "127.0.0.1")
  await once(upstream, "listening")
  const [port = 0] = await freePorts(1)
  const to = `127.0.0.1:${(upstream.address() as AddressInfo).port}`
  let router: ChildProcess | undefined
  try {
    router = spawn("bin/immunity", ["router", "--dir", dir], { stdio: "ignore" })
    await until("the router to be told", () => send(dir, port, to))
    await until("the router", () => isWell(port))
    await end(router)
    const state = join(dir, "state.json")
    const whole = readFileSync(state)
    writeFileSync(state, whole.subarray(0, Math.floor((whole.length * boot) / 10)))
    const began = performance.now()
    // The router has only its files, which hold its addresses and targets.
    router = spawn("bin/immunity", ["router", "--dir", dir], { stdio: "ignore" })
    await until("the router to serve from the file before", () => isWell(port))
    findings.recoveries.push(performance.now() - began)
    findings.runs += 1
  } catch (error) {
    findings.expect(false, errorText(error))
  } finally {
    if (router) await end(router)
    upstream.close()
    upstream.closeAllConnections()
    await sleep(10)
    rmSync(dir, { recursive: true, force: true })
  }
}

async function send(dir: string, port: number, address: string): Promise<true | undefined> {
  const pools = [{ pool: "r1", weight: 100, instances: [{ id: "papi-1", address }] }]
  const rest = { salt: "", sticky: { by: "none" }, stable: undefined, mirror: undefined } as const
  const route = { route: "papi/prod", listen: `127.0.0.1:${port}`, pools, ...rest }
  const fence = { app: "papi", epoch: 1, generation: 1 }
  const { kind } = await routers.embedded({ dir }).setRoutes(fence, [route], AbortSignal.timeout(5_000))
  return kind === "applied" || undefined
}

const isWell = async (port: number): Promise<true | undefined> =>
  (await (await fetch(`http://127.0.0.1:${port}/`)).text()) === "well" || undefined

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const gone = once(child, "exit")
  child.kill("SIGKILL")
  await gone
}

export const f04: Fault = { id: "F4", title: "the router's state file is torn", run: tear }
