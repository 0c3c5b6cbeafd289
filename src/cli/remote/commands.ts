import type { Command } from "commander"
import { addActions } from "./actions.ts"
import { addConfig } from "./config.ts"
import { addExport } from "./export.ts"
import { addKillSwitch } from "./kill-switch.ts"
import { addLocks } from "./locks.ts"
import { addMetrics } from "./metrics.ts"
import { addRecord } from "./record.ts"
import { addResponses } from "./responses.ts"
import { addRun } from "./run.ts"
import { addServers } from "./servers.ts"
import { addSnapshots } from "./snapshots.ts"

/** Commands that manage a running server through its API. */
export function addRemoteCommands(program: Command): void {
  addServers(program)
  addKillSwitch(program)
  addConfig(program)
  addMetrics(program)
  addExport(program)
  addResponses(program)
  addLocks(program)
  addRecord(program)
  addRun(program)
  addSnapshots(program)
  addActions(program)
}
