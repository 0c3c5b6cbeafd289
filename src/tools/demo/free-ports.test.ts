import { createServer } from "node:net"
import { expect, it, onTestFinished } from "vitest"
import { demoPorts, freePorts } from "./free-ports.ts"

it("skips a port that another process has reserved but does not listen on yet", async () => {
  const [first = 0] = await freePorts(1)
  const next = demoPorts.first + ((first + 2 - demoPorts.first) % demoPorts.size)
  const other = createServer().on("error", () => undefined)
  onTestFinished(() => void other.close())
  other.listen(`\0immunity-port-${next}`)
  expect(await freePorts(3)).not.toContain(next)
})

it("has no port in its range that fetch refuses", async () => {
  // The dispatcher opens no connection. A refused port fails before it is called.
  const isRefused = async (port: number) => {
    let isDispatched = false
    const dispatch = () => {
      isDispatched = true
      throw new Error("not sent")
    }
    await fetch(`http://127.0.0.1:${port}/`, { dispatcher: { dispatch } } as RequestInit).catch(
      () => undefined,
    )
    return !isDispatched
  }
  const refused = []
  for (let port = demoPorts.first; port < demoPorts.first + demoPorts.size; port += 2)
    if (await isRefused(port)) refused.push(port)
  expect(await isRefused(10_080)).toBe(true)
  expect(refused).toEqual([])
})
