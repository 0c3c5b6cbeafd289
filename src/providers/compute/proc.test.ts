import { spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { MemoryMeter } from "./memory-meter.ts"
import { proportionalBytes, usageByGroup } from "./proc.ts"

/** Five processes that share one large value. */
const forking =
  "x=$(head -c 64000000 /dev/zero | tr '\\0' a); for n in 1 2 3 4; do (read -r _ <&3) & done; echo ready; wait"

it("counts the pages that an instance's processes share once", async () => {
  const child = spawn("sh", ["-c", `exec 3<&0; ${forking}`], { detached: true })
  const pid = child.pid ?? Number.NaN
  try {
    await once(child.stdout, "data")
    const resident = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]
    const meter = new MemoryMeter({ mono: () => 0 }, (one) => proportionalBytes(one, ["Pss"]))
    const share = (usageByGroup(new Set([pid]), meter).get(pid)?.memory ?? 0) / (Number(resident) * 1_024)
    expect(share).toBeGreaterThan(0.8)
    expect(share).toBeLessThan(1.5)
  } finally {
    process.kill(-pid, "SIGKILL")
  }
})
