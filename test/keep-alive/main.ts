/**
 * Sends bursts of POSTs through the router to servers that close idle connections after a second, with pauses around
 * that timeout: node test/keep-alive/main.ts [--requests 1000000]
 */
import assert from "node:assert/strict"
import { type ChildProcess, spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { parseArgs } from "node:util"
import { Pool } from "undici"
import { slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { reportSkipped } from "../support/skip.ts"

const total = Number(
  parseArgs({ options: { requests: { type: "string", default: "1000000" } } }).values.requests,
)
assert.ok(total >= 100_000, "--requests must be a number of at least 100000")
const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "immunity")
const gunicorn = join(process.env.IMMUNITY_DJANGO ?? join(cache, "django"), "bin", "gunicorn")
const clients = 32
const bursts = Math.round(total / 10_000)
const children: ChildProcess[] = []

function start(program: string, ...args: readonly string[]): void {
  children.push(
    spawn(program, args, { stdio: "ignore", env: { ...process.env, PYTHONDONTWRITEBYTECODE: "1" } }),
  )
}

async function check(name: string, requests: number, backend: number, port: number): Promise<void> {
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
  console.log(
    JSON.stringify({ name, sent, failed, duplicated: received - distinct, connections, pauses: bursts }),
  )
  assert.deepEqual([failed, received, distinct], [0, sent, sent])
  assert.ok(connections < sent / 4, "connections were not reused")
}

if (!existsSync(gunicorn)) reportSkipped("test:keep-alive needs gunicorn; run scripts/setup.sh apps")
else
  try {
    const [node = 0, python = 0, first = 0, second = 0] = await freePorts(4)
    start(process.execPath, "test/keep-alive/backend.ts", String(node))
    start(
      gunicorn,
      "--chdir=test/keep-alive",
      `--bind=127.0.0.1:${python}`,
      "--threads=2",
      "--keep-alive=1",
      "backend:app",
    )
    await Promise.all([
      check("Node", total * 0.85, node, first),
      check("gunicorn", total * 0.15, python, second),
    ])
  } finally {
    for (const child of children) child.kill()
  }
