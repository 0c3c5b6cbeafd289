import type { KeyedQueue } from "../lib/serial-queue.ts"
import type { ArtifactTransfer } from "../ports/artifacts.ts"
import type { Backups } from "../ports/backups.ts"
import type { Compute } from "../ports/compute.ts"
import type { Router } from "../ports/router.ts"
import type { Services } from "../ports/services.ts"
import type { AgentState } from "./agent-state.ts"
import type { LostArtifacts } from "./artifacts/lost-artifacts.ts"
import type { ChangeSignal } from "./change-signal.ts"
import type { Fencing } from "./fencing.ts"
import type { InstanceSecrets } from "./instances/instance-secrets.ts"
import type { ManagedGroups } from "./instances/managed-groups.ts"
import type { JobParts, Jobs } from "./jobs/jobs.ts"
import type { ProtectionChecks } from "./jobs/protection-checks.ts"
import type { RegionMoves } from "./jobs/region-moves.ts"
import type { LoadGovernor } from "./load-governor.ts"
import type { Overload } from "./overload.ts"
import type { Tasks } from "./tasks/tasks.ts"

export type AgentParts = JobParts & {
  readonly server: string
  readonly compute: Compute
  readonly router: Router
  /** Sends artifacts to other servers and receives theirs; absent: artifacts are not transferred. */
  readonly transfer?: ArtifactTransfer | undefined
  /** Maximum instances of all applications on this server; absent: as many as fit. */
  readonly mostInstances?: number | undefined
  /** Absent where instances run on another platform. */
  readonly openServices?: ((changed: () => void) => Promise<Services>) | undefined
  /** Absent on a joined server. */
  readonly openBackups?: ((changed: () => void) => Promise<Backups>) | undefined
  /** The version of this program. */
  readonly version?: string | undefined
}

/** The state that the parts of one agent share. */
export type AgentContext = AgentParts & {
  readonly state: AgentState
  readonly fencing: Fencing
  readonly changeSignal: ChangeSignal
  readonly governor: LoadGovernor
  readonly overload: Overload
  readonly secrets: InstanceSecrets
  readonly jobs: Jobs
  readonly lostArtifacts: LostArtifacts
  readonly tasks: Tasks
  readonly backups: Backups | undefined
  readonly protectionChecks: ProtectionChecks
  readonly regionMoves: RegionMoves
  readonly services: Services | undefined
  readonly groups: ManagedGroups | undefined
  /** By instance, job or artifact: a request retried after a lost response waits for the first attempt. */
  readonly queue: KeyedQueue
  /** Aborted once the agent may start nothing more. */
  readonly shutdown: AbortSignal
}
