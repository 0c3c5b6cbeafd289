import { readFileSync } from "node:fs"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import {
  computeCluster,
  groupsOf,
  restrictedContext as securityContext,
} from "../../../../test/kubernetes/compute-cluster.ts"
import { leftIn } from "../../../../test/kubernetes/place.ts"
import type { ClusterApi } from "../../../ports/cluster-api.ts"
import { type Compute, InsufficientCapacity } from "../../../ports/compute.ts"
import { computeContract } from "../../../testing/compute-contract.ts"
import { groupsContract } from "../../../testing/groups-contract.ts"
import { until } from "../../../testing/wait.ts"
import { specOf } from "../../../tools/driver-check/compute-world.ts"

const world = await computeCluster()

/** Retries a start until there is capacity, as the control plane does. */
const patient = (compute: Compute): Compute => ({
  handsConfigurationOver: true,
  start: (spec, by, signal) =>
    until(`room for ${spec.id}`, async () => {
      try {
        await compute.start(spec, by, signal)
        return { error: undefined }
      } catch (error) {
        return error instanceof InsufficientCapacity ? undefined : { error }
      }
    }).then(({ error }) => {
      if (error !== undefined) throw error
    }),
  stop: (id, grace, signal) => compute.stop(id, grace, signal),
  list: (signal) => compute.list(signal),
  forget: (id) => compute.forget(id),
  releaseClaim: async (signal) => compute.releaseClaim?.(signal),
})

/** Responds with what it finds in its pod. */
const sidecarScript = `
const { readFileSync } = require("fs")
require("http").createServer(async (q, a) => {
  const beside = await fetch("http://127.0.0.1:9000" + q.url).then((answer) => answer.text(), String)
  const [greeting, state] = ["/etc/texts/greeting", "/shared/state"].map((file) => readFileSync(file, "utf8"))
  a.end(JSON.stringify({ password: process.env.PASSWORD, greeting, state, beside }))
}).listen(process.env.PORT, process.env.HOST)`
const besideServer = `
require("http").createServer((q, a) => {
  if (q.url === "/crash-beside") process.exit(3)
  a.end("well")
}).listen(9000, "127.0.0.1")`
const preparing = 'require("fs").writeFileSync("/shared/state", "ready")'

describe.skipIf(!world)("with a real cluster", () => {
  if (!world) return
  const { cluster, registry, engine, computeFor, groupOf } = world
  let count = 0

  computeContract(
    "pods",
    async () => {
      const dir = engine.folder()
      const ending = new AbortController()
      const { api, admin } = await cluster.namespace(`contract-${++count}`, registry.host)
      const open = () => patient(computeFor(dir, api, ending.signal))
      return {
        compute: open(),
        digest: engine.digest,
        reopen: open,
        kill: (id) => cluster.killPod(admin, id),
        log: (id) => readFileSync(`${dir}/logs/${id}.log`, "utf8"),
        close: async () => ending.abort(),
        reach: /^10\.\d+\.\d+\.\d+:8080$/,
        cannotObserve: { memory: true, differences: true },
        patienceMs: 60_000,
      }
    },
    { without: ["drift"] },
  )

  groupsContract("ReplicaSets", async () => {
    const ending = new AbortController()
    const { signal } = ending
    const { api, admin } = await cluster.namespace(`groups-${++count}`, registry.host)
    return {
      open: () => groupsOf(computeFor(engine.folder(), api, signal)),
      request: groupOf("", { autoscale: { max: 5 } }),
      autoscale: async (id, replicas) =>
        void (await admin.call({
          method: "PATCH",
          path: `apis/apps/v1 replicasets/${id}/scale`,
          body: { spec: { replicas } },
          signal,
        })),
      evict: async (id) => void (await admin.call({ method: "DELETE", path: `pods/${id}`, signal })),
      leftovers: () => leftIn(admin),
      close: async () => ending.abort(),
    }
  })

  describe("an agent with pods", () => {
    const signal = AbortSignal.timeout(1_200_000)
    const by = { app: "papi", epoch: 3, generation: 1 }
    let ending: AbortController
    let dir: string
    let api: ClusterApi
    let admin: ClusterApi
    let compute: Compute

    beforeEach(async () => {
      ending = new AbortController()
      dir = engine.folder()
      const own = await cluster.namespace(`own-${++count}`, registry.host)
      api = own.api
      admin = own.admin
      compute = patient(computeFor(dir, api, ending.signal))
    })
    afterEach(async () => {
      for (const { id } of await compute.list(signal)) {
        await compute.stop(id, 0, signal)
        await compute.forget(id)
      }
      ending.abort()
    })

    const spec = (id: string, run = {}) => specOf(id, engine.digest, run)
    const only = async (id: string) => (await compute.list(signal)).find((one) => one.id === id)
    const serving = (id: string) =>
      until(`${id} to serve`, async () => {
        const address = (await only(id))?.address
        return address && (await fetch(`http://${address}/`)).ok ? address : undefined
      })

    it("reports restarts in place with the log of each run, and a pod that cannot be placed", async () => {
      const groups = groupsOf(computeFor(dir, api, ending.signal))
      const first = async () => (await groups.list(signal))?.[0]
      await groups.apply(groupOf("papi-prod-r1-1"), by, signal)
      const member = await until("a member", async () =>
        (await first())?.members.find(({ health }) => health === "ready"),
      )
      expect(await (await fetch(`http://${member.address}/`)).headers.get("x-instance")).toBe(member.id)
      await fetch(`http://${member.address}/crash`).catch(() => undefined)
      await expect
        .poll(async () => (await first())?.members, { timeout: 60_000 })
        .toMatchObject([{ id: member.id, health: "ready", crashes: { count: 1, exit: { code: 7 } } }])
      await expect.poll(() => readFileSync(`${dir}/logs/${member.id}.log`, "utf8")).toBe("up\nup\n")
      const events = await admin.call({ method: "GET", path: "events", signal })
      expect(JSON.stringify(events)).toContain("Scaled from 0 to 1: a test")
      await groups.apply(
        groupOf("papi-prod-r2-2", { run: spec("", { memory: 900 * 1024 ** 3 }).run }),
        by,
        signal,
      )
      await expect
        .poll(async () => (await groups.list(signal))?.[1], { timeout: 60_000 })
        .toMatchObject({ members: [], shortage: expect.stringContaining("Insufficient memory") })
      for (const id of ["papi-prod-r1-1", "papi-prod-r2-2"]) await groups.remove(id, "the end", signal)
    })

    it("runs a task as a Job with secret variables that are not in its pod, and with seeded writable folders", async () => {
      const built = await engine.build({
        page: "seed\n",
        Dockerfile: `FROM ${engine.base}\nWORKDIR /app\nCOPY page cache/page\n`,
      })
      if (built.kind === "failed") throw new Error(built.because)
      const [id, secret] = ["papi-prod-release-r1", "hunter2 $(PORT)\nsecond line\n"]
      const start = `printf %s "$KEY" >>cache/page && cp cache/page new/page && node -p 'fs.readFileSync("new/page", "utf8")'`
      const task = {
        ...specOf(id, built.digest, { start, env: { KEY: "file" }, writable: ["cache", "new"] }),
        configuration: { version: 1, values: { KEY: { plain: secret } } },
        secretEnv: { KEY: secret },
        task: true,
      } as const
      await compute.start(task, by, signal)
      const exit = await until("the task to exit", async () => (await only(id))?.exit)
      await compute.stop(id, 0, signal)
      expect([exit.code, readFileSync(`${dir}/logs/${id}.log`, "utf8")]).toEqual([0, `seed\n${secret}\n`])
      const pods = JSON.stringify(await admin.call({ method: "GET", path: "pods", signal }))
      expect(pods).toContain('"kind":"Job"')
      expect(pods).not.toContain("hunter2")
      await compute.forget(id)
      await expect.poll(() => leftIn(admin), { timeout: 60_000 }).toEqual([])
    })

    it("has a read-only root file system, which takes the place of drift detection", async () => {
      await compute.start(spec("papi-prod-1"), by, signal)
      const response = await fetch(`http://${await serving("papi-prod-1")}/write`)
      expect(await response.text()).toBe("EROFS")
    })

    it("uses the cached list during an API server outage, then catches up", async () => {
      await compute.start(spec("papi-prod-1"), by, signal)
      const address = await serving("papi-prod-1")
      await cluster.kill("apiserver")
      expect((await only("papi-prod-1"))?.state).toBe("running")
      await expect(compute.start(spec("papi-prod-2"), by, signal)).rejects.toThrow(
        "cannot reach the Kubernetes API server",
      )
      await fetch(`http://${address}/crash`).catch(() => undefined)
      expect((await only("papi-prod-1"))?.state).toBe("running")
      cluster.revive("apiserver")
      const ended = await until("the crash to be told", async () => {
        const found = await only("papi-prod-1")
        return found?.state === "ended" ? found : undefined
      })
      expect(ended.exit).toMatchObject({ code: 7, because: "exited with code 7" })
    })

    it("reports an eviction early and does not count it against the release", async () => {
      await compute.start(spec("papi-prod-1"), by, signal)
      const address = await serving("papi-prod-1")
      const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: "papi-prod-1" } }
      await admin.call({ method: "POST", path: "pods/papi-prod-1/eviction", body, signal })
      const eviction = await until("the eviction", async () => (await only("papi-prod-1"))?.exit, 2_000)
      expect(eviction).toMatchObject({ lost: true, because: expect.stringContaining("evicted from") })
      expect((await fetch(`http://${address}/`)).status).toBe(200)
    })

    it("waits for node or quota capacity, then starts", async () => {
      const compute = computeFor(dir, api, ending.signal)
      const huge = { memory: 900 * 1024 ** 3 }
      await expect(compute.start(spec("papi-prod-1", huge), by, signal)).rejects.toThrow(InsufficientCapacity)
      await expect(compute.start(spec("papi-prod-1", huge), by, signal)).rejects.toThrow(
        "Insufficient memory",
      )
      expect(await compute.list(signal)).toEqual([])
      await compute.forget("papi-prod-1")
      const quota = { metadata: { name: "none" }, spec: { hard: { pods: "0" } } }
      await admin.call({ method: "POST", path: "resourcequotas", body: quota, signal })
      const refused = await until("the quota to hold", () =>
        compute.start(spec("papi-prod-2"), by, signal).then(
          () => compute.forget("papi-prod-2").then(() => undefined),
          (error: unknown) => error,
        ),
      )
      expect(refused).toBeInstanceOf(InsufficientCapacity)
      expect(String(refused)).toContain("exceeded quota")
      await admin.call({ method: "DELETE", path: "resourcequotas/none", signal })
      await until("room", () => compute.start(spec("papi-prod-2"), by, signal).then(() => true))
    })

    it("hands over the configuration in a file, and removes it with the pod", async () => {
      const configuration = { version: 2, values: { greeting: { plain: "hello" } } }
      const program =
        'console.log(require("fs").readFileSync(process.env.IMMUNITY_CONFIGURATION_FILE, "utf8"))'
      const printing = await engine.build({ "server.js": program })
      if (printing.kind === "failed") throw new Error(printing.because)
      const eviction = { ...spec("papi-prod-1"), digest: printing.digest, configuration }
      await compute.start(eviction, by, signal)
      const log = await until("its output", async () => {
        await compute.list(signal)
        return readFileSync(`${dir}/logs/papi-prod-1.log`, "utf8") || undefined
      })
      expect(JSON.parse(log)).toMatchObject({ version: 2, values: { greeting: "hello" } })
      await compute.stop("papi-prod-1", 0, signal)
      await compute.forget("papi-prod-1")
      const secrets = await admin.call({ method: "GET", path: "secrets", signal })
      expect(JSON.stringify(secrets)).not.toContain("papi-prod-1")
    })

    it("has a Secret, a file and a sidecar by run.pod, once the operator allows it", async () => {
      const texts = { metadata: { name: "texts" }, data: { greeting: "hello" } }
      const login = { metadata: { name: "login" }, stringData: { password: "open" } }
      await admin.call({ method: "POST", path: "configmaps", body: texts, signal })
      await admin.call({ method: "POST", path: "secrets", body: login, signal })
      const built = await engine.build({ "server.js": sidecarScript })
      if (built.kind === "failed") throw new Error(built.because)
      const secretKeyRef = { name: "login", key: "password" }
      const apart = {
        topologyKey: "kubernetes.io/hostname",
        matchLabelKeys: ["immunity.release"],
        labelSelector: { matchLabels: { "immunity.app": "papi" } },
      }
      const pod = {
        affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] } },
        volumes: [
          { name: "texts", configMap: { name: "texts" } },
          { name: "shared", emptyDir: {} },
        ],
        initContainers: [
          {
            name: "prepare",
            command: ["node", "-e", preparing],
            securityContext,
            volumeMounts: [{ name: "shared", mountPath: "/shared" }],
          },
        ],
        containers: [
          {
            name: "app",
            env: [{ name: "PASSWORD", valueFrom: { secretKeyRef } }],
            volumeMounts: [
              { name: "texts", mountPath: "/etc/texts" },
              { name: "shared", mountPath: "/shared" },
            ],
          },
          { name: "beside", command: ["node", "-e", besideServer], securityContext },
        ],
      }
      const wanted = { ...spec("papi-prod-1", { pod }), digest: built.digest }
      await expect(compute.start(wanted, by, signal)).rejects.toThrow("start the agent with --pod-fields")
      const allowing = patient(computeFor(dir, api, ending.signal, "abcdefabcdef", true))
      await allowing.start(wanted, by, signal)
      const address = await serving("papi-prod-1")
      // The sidecar may begin to listen after the application.
      await expect
        .poll(async () => (await fetch(`http://${address}/`)).json(), { timeout: 60_000 })
        .toEqual({
          password: "open",
          greeting: "hello",
          state: "ready",
          beside: "well",
        })
      await fetch(`http://${address}/crash-beside`)
      const exit = await until("the end of the sidecar", async () => (await only("papi-prod-1"))?.exit)
      expect(exit).toMatchObject({ code: 3, because: "its container beside: exited with code 3" })
    })

    it("is the only one in its namespace, and rejects an older control plane after a newer one", async () => {
      await compute.start(spec("papi-prod-1"), by, signal)
      const other = computeFor(engine.folder(), api, ending.signal, "123456123456")
      await expect(other.start(spec("papi-prod-2"), by, signal)).rejects.toThrow(
        "belongs to another agent, abcdefabcdef",
      )
      const older = { ...by, epoch: 2 }
      await expect(compute.start(spec("papi-prod-3"), older, signal)).rejects.toThrow("newer control plane")
      expect((await compute.list(signal)).map(({ id }) => id)).toEqual(["papi-prod-1"])
    })

    it("leaves its namespace to another agent, which may begin with an older epoch", async () => {
      await compute.start(spec("papi-prod-1"), by, signal)
      await compute.stop("papi-prod-1", 0, signal)
      await compute.forget("papi-prod-1")
      await compute.releaseClaim?.(signal)
      const other = patient(computeFor(engine.folder(), api, ending.signal, "123456123456"))
      await other.start(spec("papi-prod-2"), { ...by, epoch: 1 }, signal)
      // An agent that has left removes no claim but its own.
      await compute.releaseClaim?.(signal)
      await expect(compute.start(spec("papi-prod-3"), by, signal)).rejects.toThrow("belongs to another agent")
      await other.stop("papi-prod-2", 0, signal)
      await other.forget("papi-prod-2")
    })
  })
})
