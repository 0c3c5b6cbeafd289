import type { ServerName } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"
import type { Agent, Observed } from "../../ports/agent.ts"
import type { Fence } from "../../ports/router.ts"
import type { ClusterView } from "./cluster-view.ts"

/** Sends the commands of one turn under the reconciler's lease. */
export type Sender = {
  readonly state: Application
  readonly cluster: ClusterView
  /** The servers that have joined. */
  readonly joined: readonly ServerName[]
  /** `agent` is absent until the server is fenced, and `seen` while it is unreachable. */
  readonly at: (server: ServerName) => { agent: Agent | undefined; seen: Observed | undefined }
  /** Throws when no command may be given. `calls`: the time limit, in ordinary calls. */
  readonly send: <T>(act: (fence: Fence, limit: AbortSignal) => Promise<T>, calls?: number) => Promise<T>
}
