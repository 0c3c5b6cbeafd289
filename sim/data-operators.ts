import { untriedEntry } from "../src/core/model/migration-trial.ts"
import { openFindings } from "../src/core/model/queued-checks.ts"
import { acceptEntry } from "../src/core/responses/accepted.ts"
import { queuedChecks } from "../src/core/rollout/queued-checks.ts"
import type { Application } from "../src/core/state/application.ts"
import type { Command } from "../src/core/state/input.ts"
import { queueHaltOf, type Rollout } from "../src/core/state/rollout.ts"
import type { DataCommand } from "./scenario.ts"

const reason = "because I say so"

/** The commands about findings, snapshots and databases; undefined if there is nothing to apply one to. */
export function dataCommandFor(order: DataCommand, state: Application, pick: number): Command | undefined {
  const one = <T>(of: readonly T[]): T | undefined => of[pick % Math.max(1, of.length)]
  const queued = Object.values(state.rollouts).filter(({ phase }) => phase.name === "queued")
  const region = state.snapshotRestore?.region ?? "prod"
  switch (order) {
    case "accept":
    case "accept-one": {
      const rollout = one(queued.filter(queueHaltOf))
      return rollout && acceptance(state, rollout, order === "accept" ? undefined : 1)
    }
    case "accept-untried": {
      const rollout = one(queued)
      return rollout && { type: "accept-answers", rollout: rollout.number, paths: [untriedEntry], reason }
    }
    case "restore-beside":
    case "restore-in-place": {
      // Most restores are of production.
      const snapshot = one(
        (state.snapshots ?? []).filter((known) => known.region === "prod" || pick % 5 === 0),
      )
      return (
        snapshot && {
          type: "restore-snapshot",
          snapshot: snapshot.id,
          inPlace: order === "restore-in-place",
          reason,
        }
      )
    }
    case "undo-restore": {
      const snapshot = state.snapshots?.find(({ before }) => before === "restore")
      return snapshot && { type: "restore-snapshot", snapshot: snapshot.id, inPlace: true, reason }
    }
    case "end-maintenance":
      return { type: "end-maintenance", reason }
    case "serve-as-it-is":
      return { type: "end-maintenance", region, reason }
    case "rotate-database-secret":
      return {
        type: "configure",
        changes: [{ key: "DATABASE_URL", region: undefined, value: { sealed: `password-${pick}` } }],
        reason,
      }
    case "run":
      return {
        type: "run",
        runId: `${pick}`,
        region,
        command: "sh",
        timeout: 60_000,
        session: { stdin: false },
        reason,
      }
  }
}

/** Accepts the findings that the status lists for a halted rollout, or the first few of them. */
export function acceptance(state: Application, rollout: Rollout, count?: number): Command {
  const open = openFindings(queuedChecks.flatMap(({ findings }) => findings(state, rollout)))
  return {
    type: "accept-answers",
    rollout: rollout.number,
    paths: open.slice(0, count).map(acceptEntry),
    reason,
  }
}
