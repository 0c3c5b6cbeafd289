import { createServer } from "node:net"
import { expect, it, onTestFinished } from "vitest"
import { freePorts } from "./free-ports.ts"

it("skips a port that another process has reserved but does not listen on yet", async () => {
  const [first = 0] = await freePorts(1)
  const next = 10_000 + ((first + 2) % 10_000)
  const other = createServer().on("error", () => undefined)
  onTestFinished(() => void other.close())
  other.listen(`\0immunity-port-${next}`)
  expect(await freePorts(3)).not.toContain(next)
})
