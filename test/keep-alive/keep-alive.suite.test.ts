import assert from "node:assert/strict"
import { type ChildProcess, spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { Pool } from "undici"
import { afterAll, describe, it } from "vitest"
import { sleep, slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { fetchedPrograms } from "../support/fetched.ts"
import { progress } from "../support/steps.ts"
import { suiteOption } from "../support/suite-options.ts"

// Sends bursts of POSTs through the router to servers that close idle connections after a second, with pauses
// around that timeout. Flag: --requests 1000000.
const total = Number(suiteOption("requests") ?? 1_000_000)
assert.ok(total >= 100_000, "--requests must be a number of at least 100000")
const gunicorn = join(fetchedPrograms("django", "IMMUNITY_DJANGO"), "gunicorn")
const clients = 32
const bursts = Math.round(total / 10_000)
const children: ChildProcess[] = []

function start(program: string, ...args: readonly string[]): void {
  children.push(
    spawn(program, args, { stdio: "ignore", env: { ...process.env, PYTHONDONTWRITEBYTECODE: "1" } }),
  )
}

async function check(name: string, requests: number, backend: number): Promise<void> {
  const [port = 0] = await freePorts(1)
  start("bin/immunity", "router", `--listen=${port}`, `--to=${backend}`)
  const pool = new Pool(`http://127.0.0.1:${port}`, { connections: clients })
  const report = async () =>
    (await (await pool.request({ method: "GET", path: "/" })).body.json()) as Record<
      "received" | "distinct" | "connections",
      number
    >
  await until(name, report, slowMinute)
  let [sent, failed] = [0, 0]
  const sendUntil = async (count: number): Promise<void> => {
    while (sent < count) {
      const id = String(sent++)
      const { statusCode, body } = await pool.request({ method: "POST", path: "/", body: id })
      if ((await body.text()) !== id || statusCode !== 200) failed += 1
    }
  }
  for (let burst = 1; burst <= bursts; burst++) {
    await Promise.all(Array.from({ length: clients }, () => sendUntil((requests * burst) / bursts)))
    await sleep(burst % 4 === 0 ? Math.random() * 2_000 : 990 + Math.random() * 15)
  }
  const { received, distinct, connections } = await report()
  await pool.close()
  progress(
    JSON.stringify({ name, sent, failed, duplicated: received - distinct, connections, pauses: bursts }),
  )
  assert.deepEqual([failed, received, distinct], [0, sent, sent])
  assert.ok(connections < sent / 4, "connections were not reused")
}

afterAll(() => {
  for (const child of children) child.kill()
})

describe.concurrent("no POST fails or is duplicated when idle connections are closed by", () => {
  it("Node", async () => {
    const [port = 0] = await freePorts(1)
    start(process.execPath, "test/keep-alive/backend.ts", String(port))
    await check("Node", total * 0.85, port)
  })

  it.skipIf(!existsSync(gunicorn))("gunicorn", async () => {
    const [port = 0] = await freePorts(1)
    start(
      gunicorn,
      "--chdir=test/keep-alive",
      `--bind=127.0.0.1:${port}`,
      "--threads=2",
      "--keep-alive=1",
      "backend:app",
    )
    await check("gunicorn", total * 0.15, port)
  })
})
