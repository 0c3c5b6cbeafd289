import { readFile } from "node:fs/promises"
import { Type } from "typebox"
import type { RunningExec } from "../../ports/containers.ts"
import { Created } from "./api-schemas.ts"
import type { EngineApi } from "./engine-api.ts"
import { demultiplex, open } from "./wire.ts"

const Ended = Type.Object({ ExitCode: Type.Integer() })
const Running = Type.Object({
  Running: Type.Literal(true),
  Pid: Type.Integer({ minimum: 2 }),
  ContainerID: Type.String({ minLength: 12 }),
})
const maxOutput = 2_000
const engineTimeoutMs = 30_000

/** Starts a command in a running container. Resolves once it runs. */
export async function execIn(api: EngineApi, id: string, command: readonly string[]): Promise<RunningExec> {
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
  return { ended, kill: () => kill(api, exec, soon()).catch(() => undefined) }
}

/** The Engine API cannot kill a command. Its process ID may be one of another machine, so that is verified. */
async function kill(api: EngineApi, exec: string, signal: AbortSignal): Promise<void> {
  const { Pid, ContainerID } = await api.call(Running, { method: "GET", path: `/exec/${exec}/json`, signal })
  if ((await readFile(`/proc/${Pid}/cgroup`, "utf8")).includes(ContainerID)) process.kill(-Pid, "SIGKILL")
}
