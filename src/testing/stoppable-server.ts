import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { connect } from "node:net"
import { onTestFinished } from "vitest"

const program = `require("node:http").createServer((_, response) => response.end())
  .listen({ port: 0, host: "127.0.0.1", backlog: 1 }, function () { console.log(String(this.address().port)) })`

/** An HTTP server in its own process. After SIGSTOP its backlog soon fills, and connection attempts then time out. */
export async function stoppableServer(): Promise<{ readonly child: ChildProcess; readonly port: number }> {
  const child = spawn(process.execPath, ["-e", program])
  onTestFinished(() => void child.kill("SIGKILL"))
  const [port] = await once(child.stdout, "data")
  return { child, port: Number(port) }
}

/** A server whose connection attempts get no response after `lose`: it is stopped, with a full backlog. */
export async function losableServer(): Promise<{ readonly address: string; readonly lose: () => void }> {
  const { child, port } = await stoppableServer()
  const lose = (): void => {
    child.kill("SIGSTOP")
    for (let n = 0; n < 8; n++) connect(port, "127.0.0.1").on("error", () => undefined)
  }
  return { address: `127.0.0.1:${port}`, lose }
}
