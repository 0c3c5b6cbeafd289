import assert from "node:assert/strict"
import { execFile, execFileSync } from "node:child_process"
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { expect, it } from "vitest"
import { connectAgent } from "../../src/agent/client.ts"
import { socketPath } from "../../src/agent/server.ts"
import type { InstanceView } from "../../src/api/contract/views.ts"
import { sleep, slowMinute, until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { Users } from "../hosts/users.ts"
import { buildCommit } from "../support/build-commit.ts"
import { ControlPlane, phaseOf } from "../support/control-plane.ts"
import { programs, type RealCluster } from "../support/kubernetes.ts"
import { Shop } from "../support/shop.ts"
import { progress, step } from "../support/steps.ts"
import { externalMetric } from "./metrics-apis.ts"
import { endAll, leftIn, onCluster, openPlace } from "./place.ts"
import { checkRefusedRights, checkUsedRights } from "./rights.ts"

const released = "73b371d"
const nodes = ["node-a", "node-b"]
const autoscale = {
  max: 4,
  metrics: [
    {
      type: "External",
      external: { metric: { name: "load" }, target: { type: "AverageValue", averageValue: "1" } },
    },
  ],
  behavior: { scaleDown: { stabilizationWindowSeconds: 0 } },
}
const smokeTest =
  'const { ok } = await fetch(process.env.IMMUNITY_URL + "/healthz")\nconsole.log("in", process.cwd())\nprocess.exit(ok ? 0 : 1)\n'

async function story(cluster: RealCluster, dir: string, plane: ControlPlane, listen: number): Promise<void> {
  const kubectl = async (...args: readonly string[]): Promise<string> => {
    const all = ["--kubeconfig", cluster.kubeconfig, "--namespace", "shop", ...args]
    return (await promisify(execFile)(join(programs, "kubectl"), all)).stdout.trim()
  }
  const field = async (kind: string, path: string) =>
    (await kubectl("get", kind, "--output", `jsonpath={.items[*]${path}}`)).split(" ").filter(Boolean)
  const agent = connectAgent({ server: "local", socketPath: socketPath(join(plane.options.dir, "agent")) })
  const observe = () => agent.observe(["shop"], AbortSignal.timeout(10_000))
  const shop = new Shop(join(dir, "repository"), `listen: ${listen}`)
  const file = join(shop.path, "immunity.yaml")
  const edit = (from: string, to: string) => writeFileSync(file, readFileSync(file, "utf8").replace(from, to))
  const reached = (commit: string, phase: string) =>
    until(
      `${commit.slice(0, 7)} to be ${phase}`,
      async () => (await phaseOf(plane, commit, "production", "shop")) === phase || undefined,
      2 * slowMinute,
      async () =>
        JSON.stringify(
          (await plane.timeline("shop")).slice(0, 25).map(({ title, because }) => [title, because]),
        ),
    )
  const instances = () => plane.call<readonly InstanceView[]>("GET", "/v1/apps/shop/servers")
  const serving = async () =>
    (await instances()).filter(({ state, weight }) => state === "ready" && weight > 0)
  const drainNodeOf = async (pod: string): Promise<void> => {
    const node = await kubectl("get", "pod", pod, "--output", "jsonpath={.spec.nodeName}")
    await kubectl("drain", node, "--delete-emptydir-data", "--timeout=3m")
    await kubectl("uncordon", node)
  }
  const inCanary = async (subject: string, status?: number): Promise<string> => {
    const commit = shop.commit(subject, status)
    await reached(commit, "shifting")
    return commit
  }

  const oldRole = join(dir, "old-namespace.yaml")
  writeFileSync(oldRole, execFileSync("git", ["show", `${released}:examples/kubernetes/namespace.yaml`]))
  await kubectl("apply", "--filename", oldRole)
  await kubectl("delete", "clusterrolebinding", "immunity-nodes-shop")
  plane.program = buildCommit(released, join(dir, "released"))
  plane.start()
  const first = shop.commit("first")
  await until("the control plane", () => plane.call("POST", "/v1/apps", { url: shop.path, app: "shop" }))
  await reached(first, "succeeded")
  // The released router returns 503 until its own first health check has passed.
  await until("the first release to serve", async () => (await fetch(`http://127.0.0.1:${listen}`)).ok)

  const users = new Users(listen, 50)
  const underLoad = (name: string, act: () => Promise<unknown>): Promise<void> =>
    step(name, async () => {
      const before = users.seen.length
      await act()
      const seen = users.seen.slice(before)
      expect(seen.flatMap(({ failure }) => failure ?? [])).toEqual([])
      return `0 of ${seen.length} requests failed`
    })
  try {
    await underLoad(
      `an upgrade from ${released} names the missing permissions and keeps releasing`,
      async () => {
        await plane.end("SIGTERM")
        process.kill((await observe()).pid ?? Number.NaN, "SIGTERM")
        plane.program = "bin/immunity"
        plane.start()
        await until(
          "a warning",
          async () => (await observe()).warnings?.join().includes("create replicasets.apps") || undefined,
        )
        await reached(shop.commit("without permissions"), "succeeded")
        assert.deepEqual(await field("replicasets", ".metadata.name"), [])
      },
    )
    await underLoad("with the permissions, a release is a ReplicaSet and its commands are Jobs", async () => {
      await kubectl("apply", "--filename", "deploy/kubernetes/namespace.yaml")
      await until("the permissions", async () => ((await observe()).warnings ? undefined : true))
      writeFileSync(join(shop.path, "smoke.js"), smokeTest)
      edit(
        "regions:",
        "release: node --version\ntests: { smoke: { run: node smoke.js, in: job }, beside: { run: node smoke.js } }\nregions:",
      )
      edit("drain: 1s", "drain: 1s, keep: 0")
      await reached(shop.commit("with permissions"), "succeeded")
      // An agent that has moved to another node has lost the trees that its tests run in.
      const trees = join(plane.options.dir, "agent", "artifacts")
      for (const name of readdirSync(trees)) rmSync(join(trees, name), { recursive: true })
      const changes = [{ key: "greeting", value: "hello" }]
      await plane.call("POST", "/v1/apps/shop/configuration", { changes, reason: "a Secret for each pool" })
      const isConfigured = async () =>
        (await plane.app("shop")).rollouts.find(({ number }) => number === 4)?.phase
      await until(
        "the configuration",
        async () => (await isConfigured()) === "succeeded" || undefined,
        2 * slowMinute,
      )
      const owners = async () => (await field("pods", ".kind")).length === 2 || undefined
      await until("only the new pods", owners)
      assert.deepEqual(await field("pods", ".metadata.ownerReferences[0].kind"), ["ReplicaSet", "ReplicaSet"])
      const jobs = await kubectl(
        "get",
        "events",
        "--field-selector",
        "involvedObject.kind=Job",
        "--output",
        "name",
      )
      for (const kind of ["release", "test"]) assert.match(jobs, new RegExp(`shop-${kind}-r3`))
    })
    await underLoad("kubectl drain while idle", async () => drainNodeOf((await serving())[0]?.id ?? ""))
    await underLoad("kubectl drain of the canary's only pod", async () => {
      edit("for: 6s", "for: 40s")
      const commit = await inCanary("drained")
      await drainNodeOf((await instances()).toSorted((a, b) => b.since - a.since)[0]?.id ?? "")
      await reached(commit, "succeeded")
    })
    const load = await externalMetric(cluster)
    await underLoad("an autoscaler enlarges the canary, and its size stays", async () => {
      edit("size: 2", `size: 2, autoscale: ${JSON.stringify(autoscale)}`)
      const commit = await inCanary("autoscaled")
      const sizes = async () => (await field("replicasets", ".spec.replicas")).map(Number)
      load.value = 3
      await until("the autoscaler", async () => (await sizes()).at(-1) === 3 || undefined)
      assert.equal(await phaseOf(plane, commit, "production", "shop"), "shifting")
      while ((await phaseOf(plane, commit, "production", "shop")) !== "succeeded") {
        assert.equal((await sizes()).at(-1), 3)
        await sleep(1_000)
      }
      await until("three instances", async () => (await serving()).length === 3 || undefined)
    })
    await underLoad("between rollouts, the autoscaler returns to the declared size", async () => {
      load.value = 1
      await until("two instances", async () => (await instances()).length === 2 || undefined)
    })
  } finally {
    await users.stop()
  }
  writeFileSync(join(shop.path, "crash.js"), 'throw new Error("no database")\n')
  edit("start: node server.js", "start: node crash.js")
  const crashing = shop.commit("crashes")
  await reached(crashing, "failed")
  const { sentence = "" } =
    (await plane.app("shop")).rollouts.find(({ commit }) => crashing.startsWith(commit)) ?? {}
  assert.match(sentence, /crashed 3 times.*no database/)
  progress(`ok: restarts count against a release: ${sentence}`)
}

it("a released installation is upgraded to ReplicaSets, drained and autoscaled under load", ({ skip }) =>
  onCluster(
    skip,
    async (cluster, dir) => {
      const place = await openPlace(cluster, dir)
      const [port = 0, listen = 0] = await freePorts(2)
      const plane = new ControlPlane({
        dir: join(dir, "server"),
        port,
        args: place.flags(place.own.kubeconfig),
      })
      try {
        await story(cluster, dir, plane, listen)
        await endAll(plane)
        const left = () => leftIn(place.own.admin)
        await until(
          "an empty namespace",
          async () => (await left()).length === 0 || undefined,
          slowMinute,
          async () => `${await left()}`,
        )
        const [used, refused] = [
          checkUsedRights(cluster, "shop"),
          await checkRefusedRights(place.own.kubeconfig),
        ]
        progress(
          `the agent used each of its ${used} permissions, and ${refused} other verbs are refused to its account`,
        )
      } finally {
        await endAll(plane)
        await place.close()
      }
    },
    { nodes },
  ))
