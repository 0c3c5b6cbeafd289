import { createServer } from "node:http"
import { join } from "node:path"
import { Readable } from "node:stream"
import { expect, it } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"
import { callEngine, demultiplex } from "./wire.ts"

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

it("leaves Docker's own errors out of a container's output", async () => {
  const frame = (stream: number, text: string) =>
    Buffer.concat([Buffer.from([stream, 0, 0, 0, 0, 0, 0, text.length]), Buffer.from(text)])
  const sent = [frame(1, "out "), frame(3, "Error grabbing logs: invalid character"), frame(2, "err")]
  let output = ""
  await demultiplex(Readable.from(sent), (chunk) => {
    output += Buffer.from(chunk).toString()
  })
  expect(output).toBe("out err")
})
