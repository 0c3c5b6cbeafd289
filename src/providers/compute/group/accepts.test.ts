import { spawn } from "node:child_process"
import { once } from "node:events"
import { expect, it } from "vitest"
import { acceptsConnections } from "./accepts.ts"

it.skipIf(process.platform !== "linux")(
  "tells a server that only listens from one that takes connections",
  async () => {
    const code =
      "const server = net.createServer((one) => one.resume()).listen(0, () => console.log(String(server.address().port)))"
    const server = spawn(process.execPath, ["-e", code])
    using _ = { [Symbol.dispose]: () => server.kill("SIGKILL") }
    const port = Number(await once(server.stdout, "data"))
    const accepts = () => acceptsConnections(server.pid ?? 0, "127.0.0.1", port)

    server.kill("SIGSTOP")
    expect(await accepts()).toBe(false)

    server.kill("SIGCONT")
    await expect.poll(accepts).toBe(true)

    server.kill("SIGSTOP")
    const last = accepts()
    server.kill("SIGKILL")
    expect(await last).toBe(false)
  },
)
