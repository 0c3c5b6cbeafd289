import { execFileSync } from "node:child_process"
import { statfsSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, describe, expect, it } from "vitest"
import type { Clock } from "../ports/clock.ts"
import { StoreFull } from "../ports/store-full.ts"
import { sharedFolder } from "../testing/folders.ts"
import { openStore } from "./store.ts"

const clock: Clock = { now: () => 0, mono: () => 0, sleep: async () => {} }
const folder = sharedFolder()

/** A separate disk of 96 MiB; only root can mount one. */
const mounted = ((): boolean => {
  try {
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=96m", "tmpfs", folder], { stdio: "ignore" })
    return true
  } catch {
    console.warn(
      "SKIPPED: the full-disk test needs the right to mount a tmpfs (root); nothing was proved about it.",
    )
    return false
  }
})()

afterAll(() => {
  if (mounted) execFileSync("umount", [folder])
})

const fill = (): void => {
  for (;;) {
    const { bavail, bsize } = statfsSync(folder)
    if (bavail === 0) return
    try {
      writeFileSync(join(folder, `filler-${Math.random()}`), Buffer.alloc(Math.min(bavail * bsize, 1 << 20)))
    } catch {
      return
    }
  }
}

describe.skipIf(!mounted)("a store on a full disk", () => {
  it("uses its reserve for decisions, then rejects writes without data loss", async () => {
    const path = join(folder, "immunity.db")
    const store = await openStore({ path, clock })
    const lease = await store.leases.acquire("app/papi", "one", 8_000)
    if (!lease) throw new Error("the lease was not granted")
    const { epoch } = lease
    let version = 0
    const append = async (because: string): Promise<void> => {
      const outcome = await store.journal.append({
        stream: "papi",
        expected: version,
        epoch,
        events: [{ at: 1, by: "eva", because, event: { type: "app-paused", reason: "r" } }],
        outbox: [],
      })
      if (outcome.kind !== "appended") throw new Error(outcome.kind)
      version += 1
    }
    await append("with room")
    expect((await store.health()).diskReserve).toBe("kept")
    fill()

    // Measurements leave half of the reserve to decisions.
    const measure = async (): Promise<void> => {
      for (let from = 0; ; from += 5)
        await store.evidence.addInterval({ app: "papi", epoch }, 7, {
          stage: "shifting",
          step: 0,
          from,
          to: from + 5,
          judged: true,
          measurements: Array.from({ length: 50 }, () => ({ metric: "m".repeat(1_000), from, to: from + 5 })),
        })
    }
    await expect(measure()).rejects.toThrow(StoreFull)
    expect(statSync(`${path}.ballast`).size).toBe(8 * 1024 * 1024)

    const large = "x".repeat(500_000)
    // Another writer takes whatever becomes free, while the lease is renewed.
    for (let i = 0; i < 1_000; i++) {
      fill()
      await store.leases.renew(lease, "one", 8_000)
    }
    await append(large)
    await append("a rollback on the reserve")
    const acknowledged = version
    fill()
    await expect(
      (async () => {
        for (;;) await append(large)
      })(),
    ).rejects.toThrow(StoreFull)
    expect(await store.journal.read("papi", 0)).toHaveLength(version)
    expect(version).toBeGreaterThanOrEqual(acknowledged)
    await store.close()

    // The store opens on the full disk after a restart; with free space it writes and restores the reserve.
    const full = await openStore({ path, clock }).catch((error: unknown) => error)
    if (full instanceof Error) expect(full).toBeInstanceOf(StoreFull)
    else await (full as Awaited<ReturnType<typeof openStore>>).close()
    execFileSync("sh", ["-c", 'rm -f "$0"/filler-*', folder])
    const again = await openStore({ path, clock })
    expect(await again.journal.read("papi", 0)).toHaveLength(version)
    expect((await again.health()).damage).toBeUndefined()
    await again.close()
  })

  it("restores its reserve without a restart once there is space", async () => {
    execFileSync("sh", ["-c", 'rm -f "$0"/*', folder])
    const store = await openStore({ path: join(folder, "immunity.db"), clock })
    fill()
    await store.killSwitch.set("eva", "x".repeat(1_000_000))
    await store.restoreDiskReserve()
    expect((await store.health()).diskReserve).toBe("spent")
    execFileSync("sh", ["-c", 'rm -f "$0"/filler-*', folder])
    await store.restoreDiskReserve()
    expect((await store.health()).diskReserve).toBe("kept")
    await store.close()
  })
})
