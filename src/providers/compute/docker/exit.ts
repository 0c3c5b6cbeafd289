import type { Exit } from "../../../core/state/events.ts"
import type { Container } from "../../../ports/containers.ts"

export function exitOf(container: Container, requested: boolean): Exit {
  const { exitCode: code, memoryLimit } = container
  const limit = memoryLimit === undefined ? "" : `: its limit is ${Math.round(memoryLimit / 1024 ** 2)} MB`
  if (requested) return { code, signal: undefined, because: "stopped on request" }
  if (container.outOfMemory) return { code, signal: "SIGKILL", because: `out of memory${limit}` }
  // Podman does not report the lack of memory, but nothing else ends a container of ours with this code.
  if (code === 137)
    return { code, signal: "SIGKILL", because: `killed by SIGKILL, most likely out of memory${limit}` }
  if (code === undefined)
    return {
      code,
      signal: undefined,
      because: "exited, although the container engine still reports it as running",
    }
  return { code, signal: undefined, because: `exited with code ${code}` }
}
