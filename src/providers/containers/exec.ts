import { Type } from "typebox"
import type { ExecResult } from "../../ports/containers.ts"
import { Created } from "./api-schemas.ts"
import type { EngineApi } from "./engine-api.ts"
import { demultiplex, open } from "./wire.ts"

const Ended = Type.Object({ ExitCode: Type.Integer() })
const maxOutput = 2_000
const engineTimeoutMs = 30_000

/** Starts a command in a running container. Resolves once it runs; the Engine API cannot kill it. */
export async function execIn(
  api: EngineApi,
  id: string,
  command: readonly string[],
): Promise<{ readonly ended: Promise<ExecResult> }> {
  const soon = (): AbortSignal => AbortSignal.timeout(engineTimeoutMs)
  const { Id: exec } = await api.call(Created, {
    method: "POST",
    path: `/containers/${id}/exec`,
    body: { Cmd: command, AttachStdout: true, AttachStderr: true },
    signal: soon(),
  })
  const starting = new AbortController()
  const timer = setTimeout(() => starting.abort(), engineTimeoutMs)
  const response = await open(api.socket, {
    method: "POST",
    path: `/exec/${exec}/start`,
    body: { Detach: false, Tty: false },
    signal: starting.signal,
  }).finally(() => clearTimeout(timer))
  let output = ""
  const ended = demultiplex(response, (chunk) => {
    output = (output + Buffer.from(chunk).toString()).slice(-maxOutput)
  }).then(async () => {
    const { ExitCode: code } = await api.call(Ended, {
      method: "GET",
      path: `/exec/${exec}/json`,
      signal: soon(),
    })
    return { code, output }
  })
  return { ended }
}
