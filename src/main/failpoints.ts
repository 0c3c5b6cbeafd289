import type { Agent } from "../ports/agent.ts"
import type { OnPersisted } from "../store/append-queue.ts"

/**
 * Points at which a test can kill the process: around each append to the journal and each command to an agent.
 */
export type Failpoints = {
  readonly onPersisted: OnPersisted
  readonly around: (agent: Agent) => Agent
}

/**
 * `IMMUNITY_FAILPOINT` names where this process kills itself: `before-append`, `after-append:12` (the append
 * of version 12), or `after-setRoutes`, before its response is used. Undefined without it.
 */
export function failpoints(wanted = process.env.IMMUNITY_FAILPOINT): Failpoints | undefined {
  if (!wanted) return undefined
  const at = (point: string): void => {
    if (wanted === point) process.kill(process.pid, "SIGKILL")
  }
  const pass = async <T>(verb: string, request: () => Promise<T>): Promise<T> => {
    at(`before-${verb}`)
    const response = await request()
    at(`after-${verb}`)
    return response
  }
  return {
    onPersisted: (point, version) => {
      at(point)
      at(`${point}:${version}`)
    },
    around: (agent) => ({
      ...agent,
      fence: (...request) => pass("fence", () => agent.fence(...request)),
      putSource: (...request) => pass("putSource", () => agent.putSource(...request)),
      runJob: (...request) => pass("runJob", () => agent.runJob(...request)),
      startInstance: (...request) => pass("startInstance", () => agent.startInstance(...request)),
      stopInstance: (...request) => pass("stopInstance", () => agent.stopInstance(...request)),
      setRoutes: (...request) => pass("setRoutes", () => agent.setRoutes(...request)),
      releaseInstance: (...request) => pass("releaseInstance", () => agent.releaseInstance(...request)),
    }),
  }
}
