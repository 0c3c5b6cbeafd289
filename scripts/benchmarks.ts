import type { Menu } from "./menu.ts"

/** A folder of `bench`. Its `main.ts` describes its flags. */
const folder = (name: string, about: string, ...needs: readonly string[]): Menu => ({
  [name]: { about, needs, run: [`bench/${name}/main.ts`] },
})

/** Each supports a claim in docs/benchmarks.md. */
export const benchmarks: Menu = {
  ...folder("replay", "Which bad and harmless releases of our own shops are stopped, on a virtual clock"),
  ...folder("incidents", "The same cases with real processes", "incidents"),
  "few-users": { about: "The same question with 3 to 50 users", run: ["bench/replay/few-users/main.ts"] },
  shapes: {
    about: "Rollbacks and false alarms for each shape of application",
    run: ["bench/replay/shapes/main.ts"],
  },
  ...folder("false-alarms", "How often two identical releases differ, on recorded requests"),
  ...folder("watch", "How often the watch suspects a good release, on recorded series"),
  ...folder("judge", "The judge on recorded noise, beside Kayenta, Flagger and Argo Rollouts"),
  ...folder("judge-power", "The requests that the judge needs, and its false alarms on difficult data"),
  ...folder("le-buckets", "How wide latency buckets change a verdict"),
  ...folder("release-time", "The time from a commit to the end of its rollout"),
  ...folder("migration-trial", "The time and the load of a migration trial and of a snapshot", "incidents"),
  ...folder("services", "The memory of a small installation with one PostgreSQL per region", "incidents"),
  ...folder(
    "compose",
    "A release of a Compose product on 2 GB, and its latency beside plain Compose",
    "tests",
  ),
  ...folder("small-server", "Disk use, memory and idle CPU time of a server with 2 GB", "tests"),
  ...folder("backup", "The time and the load of a backup, and the time to recover a server", "tests"),
  ...folder("router", "The router's throughput, beside HAProxy, nginx and Caddy"),
  ...folder("scale", "A control plane with thousands of applications", "incidents"),
  ...folder("growth", "Time and memory as each input grows to its limit"),
}
