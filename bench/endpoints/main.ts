/**
 * Measures what counting by endpoint, visits and samples cost the router in a rollout, and its memory under distinct paths:
 * node bench/endpoints/main.ts [--rounds 15] [--paths 1000000] [--only samples] [--earlier BUILT_CHECKOUT]
 */

import { execFile } from "node:child_process"
import { once } from "node:events"
import { readFile, rm } from "node:fs/promises"
import { type IncomingMessage, request } from "node:http"
import { join } from "node:path"
import { json, text } from "node:stream/consumers"
import { fileURLToPath } from "node:url"
import { parseArgs, promisify } from "node:util"
import type { RouteOptions } from "../../src/core/model/route-options.ts"
import { signalsFrom } from "../../src/core/model/signal-table.ts"
import type { TableUpdate } from "../../src/protocol/route-table.ts"
import { temporaryFolder } from "../../src/tools/demo/leftovers.ts"
import { median, ratios, rounded } from "../router/figures.ts"
import { install } from "../router/install.ts"
import { type Contestant, Stage } from "../router/stage.ts"
import { reportBodies } from "./bodies.ts"

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "15" },
    paths: { type: "string", default: "1000000" },
    only: { type: "string", default: "" },
    earlier: { type: "string" },
  },
})
const [rounds, paths] = [Number(values.rounds), Number(values.paths)]
if (!(rounds > 0 && paths >= 0))
  throw new Error("--rounds and --paths must be numbers, such as 15 and 1000000")
const script = fileURLToPath(new URL("paths.lua", import.meta.url))

/** Returns the number of requests. */
async function load({ url }: Contestant, seconds: number, distinct: number, workload = ""): Promise<number> {
  const flags = ["-t1", "-c64", `-d${seconds}s`, "-s", script, url, "--", String(distinct), workload]
  const { stdout } = await promisify(execFile)("wrk", flags)
  const requests = /^RESULT ([1-9]\d*) 0$/m.exec(stdout)?.[1]
  if (requests === undefined) throw new Error(`requests failed: ${stdout}`)
  return Number(requests)
}

async function throughput(on: Contestant, off: Contestant, workload = ""): Promise<string> {
  const counts = new Map<Contestant, number[]>([
    [on, []],
    [off, []],
  ])
  for (const router of [on, off]) await load(router, 4, 5_000, workload)
  for (let round = 0; round < rounds; round++)
    for (const router of round % 2 ? [on, off] : [off, on])
      counts.get(router)?.push(await load(router, 1, 5_000, workload))
  const all = ratios(counts.get(on) ?? [], counts.get(off) ?? [])
  // The ranks between which the true median lies with a probability of 95%.
  const outside = Math.max(0, Math.floor(rounds / 2 - Math.sqrt(rounds)))
  const [low = 0, ...higher] = all.toSorted((a, b) => a - b).slice(outside, rounds - outside)
  return `${rounded(median(all))} of the other's throughput (95% interval: ${rounded(low)} to ${rounded(higher.at(-1) ?? low)})`
}

type Comparisons = Readonly<Record<string, Parameters<typeof throughput>>>

/** The options that a control plane sets during a rollout, and at all times. */
const inspecting: RouteOptions = { inspect: signalsFrom("inspection") }
const recording: RouteOptions = { usage: ["content", "protection"] }

async function setOptions(folder: string, options: RouteOptions): Promise<void> {
  const socket = join(folder, "control.sock")
  const call = async (method: string, path: string, body?: object): Promise<unknown> => {
    const sent = request({ socketPath: socket, method, path }).end(JSON.stringify(body))
    const [response] = (await once(sent, "response")) as [IncomingMessage]
    if (response.statusCode !== 200) throw new Error(`${method} ${path}: ${await text(response)}`)
    return json(response)
  }
  const { router: table } = ((await call("GET", "/state")) as { apps: { router: TableUpdate } }).apps
  const routes = table.routes.map((route) => ({ ...route, ...options }))
  await call("PUT", "/table", { app: "router", epoch: table.epoch, generation: table.generation + 1, routes })
}

await install(console.error)
const dir = temporaryFolder("bench-endpoints")
const stage = new Stage(dir)
try {
  const start = await stage.openForFlags()
  const sticky = "--sticky=cookie=user"
  const withFolder = async (
    name: string,
    options: RouteOptions,
    ...flags: readonly string[]
  ): Promise<Contestant> => {
    const router = await start([`--dir=${join(dir, name)}`, ...flags])
    await setOptions(join(dir, name), options)
    return router
  }
  const [plain, counting] = [await withFolder("a", {}), await withFolder("b", {}, sticky)]
  const router = await withFolder("c", inspecting, sticky)
  const comparisons = {
    "samples, split per request": [await withFolder("d", inspecting), plain],
    "visits and samples, sticky clients": [router, counting],
    "visits and samples, GraphQL": [router, counting, "graphql"],
    "the usage record, split per request": [await withFolder("i", recording), plain],
    "the usage record, sticky clients": [await withFolder("j", recording, sticky), counting],
    "counting, split per request": [plain, await withFolder("e", {}, "--max-endpoints=0")],
    "counting, sticky clients": [counting, await withFolder("f", {}, sticky, "--max-endpoints=0")],
  } satisfies Comparisons
  const withEarlier = async (checkout: string): Promise<Comparisons> => {
    const program = join(checkout, "bin/immunity")
    // A folder changes a router's defaults, so both sides of a comparison need one.
    const api = await start([`--dir=${join(dir, "g")}`], { program })
    const browsers = await start([`--dir=${join(dir, "h")}`, sticky], { program })
    const atRest = [
      await start([], { isAtRest: true }),
      await start([], { program, isAtRest: true }),
    ] as const
    return {
      "earlier version, split per request": [comparisons["samples, split per request"][0], api],
      "earlier version, sticky clients": [router, browsers],
      "earlier version, GraphQL": [router, browsers, "graphql"],
      "earlier version, outside a rollout": [...atRest],
    }
  }
  const all: Comparisons = { ...comparisons, ...(values.earlier && (await withEarlier(values.earlier))) }
  for (const [name, [on, off, workload]] of Object.entries(all))
    if (name.includes(values.only)) console.log(`${name}: ${await throughput(on, off, workload)}`)
  for (let sent = 0; sent < paths; ) {
    sent += await load(router, 5, 0)
    const kilobytes = /VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${router.pid}/status`, "utf8"))?.[1]
    console.log(`${sent} distinct paths and clients: ${Math.round(Number(kilobytes) / 1_024)} MB resident`)
  }
} finally {
  await stage.close()
  await rm(dir, { recursive: true, force: true })
}
reportBodies()
