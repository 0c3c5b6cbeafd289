import { once } from "node:events"
import { createServer } from "node:net"
import { afterAll, expect, it, onTestFinished } from "vitest"
import { randomPortRange } from "../../src/providers/containers/published-port.ts"
import { slowMinute } from "../../src/testing/wait.ts"
import { dockerWithStandIns } from "./stand-ins.ts"

const engine = await dockerWithStandIns()
afterAll(() => engine?.close())

it.skipIf(!engine)("starts a container although the first port of its range is taken", async () => {
  if (!engine) return
  const range = randomPortRange()
  const first = Number.parseInt(range, 10)
  const holder = createServer().listen(first, "127.0.0.1")
  onTestFinished(() => void holder.close())
  // If another program has the port, it is taken just as well.
  await once(holder, "listening").catch(() => undefined)
  const id = engine
    .command("create", "--publish", `127.0.0.1:${range}:8000`, "node:24", "sleep", "600")
    .trim()
  onTestFinished(() => void engine.command("rm", "--force", id))

  await expect.poll(() => engine.command("start", id), { timeout: slowMinute }).toContain(id)
  expect(Number(engine.command("port", id, "8000").split(":").at(-1))).toBeGreaterThan(first)
})
