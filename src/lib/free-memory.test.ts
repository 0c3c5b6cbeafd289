import { expect, it } from "vitest"
import { freeMemory, megabyte, outOfMemoryKills } from "./free-memory.ts"

const mb = (count: number): number => count * megabyte
const meminfo = "MemTotal:  8388608 kB\nMemFree:  1024 kB\nMemAvailable:  4194304 kB\nSwapFree:  1048576 kB\n"

const memoryWith = (cgroup: string, files: Readonly<Record<string, string | number>> = {}) =>
  freeMemory((path) =>
    String(
      { "/proc/meminfo": meminfo, "/proc/self/cgroup": cgroup }[path] ??
        files[path.replace("/sys/fs/cgroup/", "")] ??
        "",
    ),
  )

it("is the machine's available memory without a limit, and unknown without /proc", () => {
  const machine = { total: mb(8_192), free: mb(4_096) }
  expect(memoryWith("0::/a\n", { "a/memory.max": "max\n" })).toEqual(machine)
  expect(memoryWith("4:memory:/\n", { "memory/memory.limit_in_bytes": "9223372036854771712\n" })).toEqual(
    machine,
  )
  expect(freeMemory(() => "")).toBeUndefined()
})

it("follows the limit of a parent in version 2, where caches count as free", () => {
  expect(
    memoryWith("0::/system.slice/immunity.service\n", {
      "system.slice/immunity.service/memory.max": "max\n",
      "system.slice/memory.max": mb(1_024),
      "system.slice/memory.high": "max\n",
      "system.slice/memory.current": mb(1_000),
      "system.slice/memory.stat": `inactive_file ${mb(300)}\nactive_file ${mb(50)}\nslab_reclaimable ${mb(22)}\n`,
    }),
  ).toEqual({ total: mb(1_024), free: mb(396) })
})

it("follows version 1 in a container, which sees its own cgroup as the root", () => {
  expect(
    memoryWith("5:cpu:/\n4:memory:/docker/abc\n0::/\n", {
      "memory/memory.limit_in_bytes": mb(1_024),
      "memory/memory.stat": `rss 1\ntotal_cache ${mb(500)}\ntotal_rss ${mb(500)}\ntotal_rss_huge 0\ntotal_shmem ${mb(128)}\n`,
    }),
  ).toEqual({ total: mb(1_024), free: mb(396) })
})

it("is never more than the machine has free", () => {
  expect(memoryWith("0::/\n", { "memory.max": mb(6_000), "memory.current": 0 })?.free).toBe(mb(4_096))
})

it("does not count the kills of other cgroups under a limit", () => {
  const killsWith = (limit: string) => {
    const files: Readonly<Record<string, string>> = {
      "/proc/meminfo": meminfo,
      "/proc/vmstat": "oom_kill 29\n",
      "/proc/self/cgroup": "0::/a\n",
      "/sys/fs/cgroup/a/memory.max": limit,
      "/sys/fs/cgroup/a/memory.events": "oom 3\noom_kill 1\n",
    }
    return outOfMemoryKills((path) => files[path] ?? "")
  }
  expect([killsWith(String(mb(1_024))), killsWith("max")]).toEqual([1, 29])
})
