// A thread that keeps a file like /proc/meminfo up to date with a cgroup. It writes in place, because the file is mounted.
import { readFileSync, writeFileSync } from "node:fs"
import { workerData } from "node:worker_threads"

const { file, total, stat } = workerData as {
  readonly file: string
  readonly total: number
  readonly stat: string
}
const line = (name: string, bytes: number): string =>
  `${name}: ${String(Math.floor(bytes / 1_024)).padStart(10)} kB\n`

setInterval(() => {
  const used = [...readFileSync(stat, "utf8").matchAll(/^total_(?:rss|shmem) (\d+)/gm)].reduce(
    (sum, [, bytes]) => sum + Number(bytes),
    0,
  )
  writeFileSync(file, line("MemTotal", total) + line("MemAvailable", total - used) + line("SwapFree", 0), {
    flag: "r+",
  })
}, 10)
