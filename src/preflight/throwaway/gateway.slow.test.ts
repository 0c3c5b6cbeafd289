import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync } from "node:fs"
import { type AddressInfo, connect, createServer } from "node:net"
import { join, resolve } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { declaredSocket } from "./gateway.ts"

it.skipIf(process.platform !== "linux")(
  "reaches a service from an address that it does not trust",
  async () => {
    const [folder, host] = [testFolder(), "127.77.0.2"]
    const service = createServer((client) =>
      client.on("error", () => undefined).end(`${client.remoteAddress}`),
    )
    onTestFinished(() => void service.close())
    await once(service.listen(0, host), "listening")
    const args = JSON.stringify([folder, host, (service.address() as AddressInfo).port])
    const module = JSON.stringify(resolve("src/preflight/throwaway/gateway.ts"))
    const bridge = spawn(process.execPath, ["-e", `import(${module}).then((m) => m.runBridge(...${args}))`])
    onTestFinished(() => void bridge.kill())
    await expect.poll(() => existsSync(join(folder, "ready"))).toBe(true)

    const [address] = await once(connect(join(folder, declaredSocket)), "data")

    expect(String(address)).toBe(host)
  },
)
