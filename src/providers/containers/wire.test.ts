import { createServer } from "node:http"
import { join } from "node:path"
import { expect, it } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"
import { callEngine } from "./wire.ts"

const dir = sharedFolder()

it("an aborted response reports its request and the reason", async () => {
  const socket = join(dir, "engine.sock")
  const engine = createServer((_, response) => response.write('{"begun":'))
  await new Promise<void>((resolve) => engine.listen(socket, resolve))
  const pending = callEngine(socket, { method: "GET", path: "/version", signal: AbortSignal.timeout(500) })
  await expect(pending).rejects.toThrow(
    "the container engine request GET /version was cancelled: TimeoutError: The operation was aborted due to timeout",
  )
  engine.closeAllConnections()
  engine.close()
})
