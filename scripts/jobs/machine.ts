import { spawnSync } from "node:child_process"
import { chmodSync, mkdtempSync } from "node:fs"
import { freemem, tmpdir } from "node:os"
import { join } from "node:path"
import { removeFolder } from "../../src/tools/demo/leftovers.ts"
import { closeSharedEngines } from "../../test/support/shared-engine.ts"
import type { Job } from "./job.ts"

export type Machine = Disposable & {
  /** The environment for jobs. */
  readonly env: NodeJS.ProcessEnv
  readonly interruption: AbortSignal
}

/** Installs the programs that the jobs need, and creates their temporary folder and the place for shared engines. */
export function prepareMachine(jobs: readonly Job[]): Machine {
  for (const part of new Set(jobs.flatMap(({ needs }) => needs)))
    if (spawnSync("scripts/setup.sh", [part], { stdio: "inherit" }).status !== 0)
      throw new Error(`scripts/setup.sh ${part} failed, so no test was run; its error is above`)

  // The names are short because Podman accepts only 50 characters for the path of its runtime folder.
  const temporary = mkdtempSync(join(tmpdir(), "t"))
  // The jobs write and delete gigabytes of images, databases and libraries, which takes minutes on a disk.
  const isInMemory =
    freemem() >= 16 * 2 ** 30 && spawnSync("mount", ["-t", "tmpfs", "tmpfs", temporary]).status === 0
  chmodSync(temporary, 0o1777)
  const engines = mkdtempSync(join(temporary, "e"))
  chmodSync(engines, 0o755)

  const interruption = new AbortController()
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => interruption.abort())
  return {
    env: { ...process.env, TMPDIR: temporary, IMMUNITY_TEST_ENGINES: engines },
    interruption: interruption.signal,
    [Symbol.dispose]() {
      closeSharedEngines(engines)
      if (isInMemory) spawnSync("umount", ["--lazy", temporary])
      removeFolder(temporary)
    },
  }
}
