import { deepEqual } from "node:assert/strict"
import { createHash } from "node:crypto"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { until } from "../../../src/testing/wait.ts"
import type { Application, Setup } from "./application.ts"

/** Waits until a commit's rehearsal in production is over, and throws if the stored data has changed meanwhile. */
export async function expectHarmlessRehearsal(
  application: Application,
  setup: Setup,
  commit: string,
): Promise<void> {
  const { project, machine } = setup
  const leaves = (phases: readonly (string | undefined)[]) => async () => {
    const { rollouts } = await machine.cluster.plane.app(project.name)
    const rollout = rollouts.find((one) => one.commit === commit && one.region === "production")
    return !phases.includes(rollout?.phase) || undefined
  }
  const starting = [undefined, "queued", "provisioning"]
  await until("the rehearsal", leaves(starting), 30 * 60_000)
  const before = await storedData(application, setup)
  await until("the end of the rehearsal", leaves([...starting, "verifying"]), 30 * 60_000)
  deepEqual(await storedData(application, setup), before, "the rehearsal changed stored data")
}

/** The hashes of production's data files, and of the database. Readers of SQLite write to its `-shm` file too. */
async function storedData({ name, checksums }: Application, { machine }: Setup): Promise<readonly string[]> {
  const folder = join(machine.cluster.dir, "server/agent/data", name, "production")
  const entries = existsSync(folder) ? readdirSync(folder, { recursive: true, withFileTypes: true }) : []
  const files = entries
    .filter((entry) => entry.isFile() && !entry.name.endsWith("-shm"))
    .map((entry) => join(entry.parentPath, entry.name))
    .map((path) => `${path} ${createHash("sha256").update(readFileSync(path)).digest("hex")}`)
  return [...files, ...((await checksums?.()) ?? [])]
}
