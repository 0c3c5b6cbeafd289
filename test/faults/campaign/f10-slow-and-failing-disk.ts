import { execFileSync, spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { sleep } from "../../../src/testing/wait.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { withTestbed } from "./support/testbed.ts"

/**
 * F10: each fsync of the journal takes 2 s during a rollout, and then fails. The control plane must exit,
 * since the kernel may have dropped data, and return with the disk.
 */
async function spoilDisk(findings: Findings, scale: Scale): Promise<void> {
  const prepare = (dir: string): void => {
    const source = fileURLToPath(new URL("./shims/fsync.c", import.meta.url))
    execFileSync("cc", ["-shared", "-fPIC", "-O1", "-o", join(dir, "fsync.so"), source, "-ldl"])
    writeFileSync(join(dir, "disk"), "")
    // The command needs the folder, which does not exist before this call.
    before.push("env", `LD_PRELOAD=${join(dir, "fsync.so")}`, `FAULT_FSYNC=${join(dir, "disk")}`)
  }
  const before: string[] = []
  await withTestbed(findings, scale, { before, prepare }, async (testbed) => {
    const { cluster } = testbed
    const disk = (command: string) => writeFileSync(join(cluster.dir, "disk"), command)
    await testbed.begin({ commandsEveryMs: 300 })
    const slow = cluster.commit("while slow", "none")
    await cluster.climb(slow, ["verifying", "shifting"])
    disk("slow 2000 immunity.db")
    await sleep(scale.quick ? 10_000 : 30_000)
    disk("")
    await cluster.climb(slow, "succeeded")
    findings.expect(cluster.starts === 1, "a slow disk ended the control plane")

    for (let failure = 0; failure < (scale.runs ?? (scale.quick ? 1 : 5)); failure++) {
      const [starts, epoch] = [cluster.starts, await testbed.epoch()]
      cluster.commit(`while failing ${failure}`, "none")
      disk("eio 0 immunity.db")
      await cluster.until(
        "the control plane to end by itself",
        async () => cluster.starts > starts || undefined,
        60_000,
      )
      disk("")
      const mended = performance.now()
      findings.expect(await testbed.recovery(mended, epoch), "no control plane resumed reconciling")
      findings.runs += 1
    }
    const last = cluster.commit("last", "none")
    await cluster.climb(last, "succeeded")
    await testbed.checkForStrays()
  })
}

const noCompiler = (): string | undefined =>
  spawnSync("cc", ["--version"]).status === 0 ? undefined : "there is no C compiler (cc) for the shim"

export const f10: Fault = {
  id: "F10",
  title: "the disk is slow, then fails",
  missing: noCompiler,
  run: spoilDisk,
}
