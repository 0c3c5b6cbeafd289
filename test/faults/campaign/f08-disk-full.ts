import { execFileSync, spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { agentFolderMode } from "../../../src/installation/folders.ts"
import { sleep, until } from "../../../src/testing/wait.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { oneRegion, withTestbed } from "./support/testbed.ts"

/**
 * F8: the disk for store, router state, artifacts and logs is full while a bad release has users. The
 * rollback still works, no rollout starts, and all continues once there is space.
 */
async function fillDisk(findings: Findings, scale: Scale): Promise<void> {
  const runs = scale.runs ?? (scale.quick ? 1 : 3)
  const pipeline = (ports: readonly number[]) => oneRegion(ports).replace("minSamples: 50", "minSamples: 400")
  for (let run = 0; run < runs; run++) {
    scale.log(`F8 run ${run + 1} of ${runs}`)
    await withTestbed(findings, scale, { pipeline, prepare: mount, dispose: unmount }, async (testbed) => {
      const { cluster } = testbed
      const server = join(cluster.dir, "server")
      await testbed.begin({ commandsEveryMs: 500 })
      const bad = cluster.commit("bad", "errors")
      await cluster.climb(bad, "shifting")
      fill(server)
      findings.expect(free(server) < 1024 * 1024, "the disk is not full")
      await cluster.climb(bad, ["rolled-back", "aborting", "rolling-back"])
      const share = async () => (await testbed.users().served()).lately[bad] ?? 0
      await until("users to leave the bad release", async () => (await share()) === 0)
      findings.figures.rolledBackWhileFull = true
      const next = cluster.commit("next", "none")
      await sleep(8_000)
      const app = await cluster.app()
      const started = app.rollouts.some(({ commit }) => next.startsWith(commit))
      findings.expect(!started, "something new was started on a full disk")
      rmSync(join(server, "filler"), { recursive: true })
      const freedAt = performance.now()
      await testbed.unlock()
      findings.recoveries.push(performance.now() - freedAt)
      await cluster.climb(next, "succeeded")
      await testbed.checkForStrays()
    })
  }
}

const mount = (dir: string): void => {
  const server = join(dir, "server")
  mkdirSync(server, { mode: agentFolderMode() })
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=850m,mode=711", "tmpfs", server])
}

const unmount = (dir: string): void => {
  spawnSync("umount", ["--lazy", join(dir, "server")])
}

const free = (folder: string): number => {
  const { bavail, bsize } = statfsSync(folder)
  return bavail * bsize
}

function fill(folder: string): void {
  const filler = join(folder, "filler")
  mkdirSync(filler)
  for (let number = 0; free(folder) > 0; number++) {
    try {
      writeFileSync(join(filler, String(number)), Buffer.alloc(Math.min(free(folder), 4 * 1024 * 1024)))
    } catch {
      if (free(folder) < 1024 * 1024) return
    }
  }
}

const noMount = (): string | undefined => {
  const folder = mkdtempSync(join(tmpdir(), "immunity-mount-"))
  const mounted = spawnSync("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", folder]).status === 0
  if (mounted) spawnSync("umount", [folder])
  rmSync(folder, { recursive: true, force: true })
  return mounted ? undefined : "no right to mount a tmpfs (root): the disk cannot be filled"
}

export const f08: Fault = { id: "F8", title: "the disk runs full", missing: noMount, run: fillDisk }
