import assert from "node:assert/strict"
import type { Digest } from "../../core/model/ids.ts"
import type { ComputeWorld } from "./compute-world.ts"

/**
 * One rule for compute drivers, independent of a test framework, so that an installed product can check a
 * driver. `keep` throws where the driver breaks it.
 */
export type ComputeRule = {
  readonly family: "start" | "stop" | "end" | "survival" | "drift" | "refusal" | "forget"
  readonly title: string
  /** The consequence of a broken rule for a rollout. */
  readonly because: string
  /** The remedy. */
  readonly advice: string
  /** The feature that the driver lacks for this rule; undefined when the rule can be checked. */
  readonly cannot?: (world: ComputeWorld) => string | undefined
  readonly keep: (world: ComputeWorld) => Promise<void>
}

/** The rules of every compute driver, for any kind of instance. */
export const computeRules: readonly ComputeRule[] = [
  {
    family: "start",
    title:
      "starts an instance with its PORT and names, at a reachable address, without the agent's environment",
    because: "an unreachable instance never becomes ready, and variables of the agent may be secrets",
    advice:
      "give the instance exactly the environment in the request, plus HOST, PORT and what its machine needs; list its address as host:port",
    async keep(world) {
      process.env.IMMUNITY_SECRET_OF_THE_AGENT = "do not tell"
      try {
        await world.start("papi-prod-1", { GREETING: "hello" })
        const { env } = JSON.parse(await world.get("papi-prod-1", "/who"))
        assert.deepEqual(
          [env.GREETING, env.IMMUNITY_INSTANCE, env.IMMUNITY_REGION, env.IMMUNITY_RELEASE],
          ["hello", "papi-prod-1", "prod", "c".repeat(40)],
        )
        assert.ok(
          !("IMMUNITY_SECRET_OF_THE_AGENT" in env),
          "an environment variable of the agent leaked into the instance",
        )
      } finally {
        delete process.env.IMMUNITY_SECRET_OF_THE_AGENT
      }
      const { address, differences, state } = await world.inspect("papi-prod-1")
      assert.deepEqual([state, differences], ["running", []])
      assert.match(String(address), world.under.reach ?? /^127\.0\.0\.1:\d+$/)
      if (world.under.cannotObserve?.memory) return
      // A driver may sample memory, and an early sample shows only the shell that starts the instance.
      await world.until(
        "papi-prod-1 to be reported with more than 1 MiB of memory",
        async () => ((await world.inspect("papi-prod-1")).memory ?? 0) > 1024 ** 2,
      )
    },
  },
  {
    family: "start",
    title: "passes environment variables unchanged: nothing in them is executed, split or unquoted",
    because: "a value with a quote or a dollar sign could otherwise execute code",
    advice:
      "pass the environment as data (execve, or an API field); never interpolate it into a shell command",
    async keep(world) {
      const hostile = ` $(exit 9) \`id\` "'\\ ;&|<>\nsecond line\tä%s*`
      await world.start("papi-prod-1", { HOSTILE: hostile })
      const { env } = JSON.parse(await world.get("papi-prod-1", "/who"))
      assert.equal(env.HOSTILE, hostile)
    },
  },
  {
    family: "start",
    title: "starting the same id twice gives one instance",
    because: "a request is retried when its response was lost, and must not add an instance",
    advice: "check whether the id exists first, and if so report success",
    async keep(world) {
      await world.start("papi-prod-1")
      const before = (await world.inspect("papi-prod-1")).startedAt
      await world.start("papi-prod-1")
      assert.deepEqual(await world.ids(), ["papi-prod-1"])
      assert.equal((await world.inspect("papi-prod-1")).startedAt, before)
    },
  },
  {
    family: "start",
    title: "starts several instances at once, each at its own address",
    because: "all instances of a pool start together, and two at one address would count twice",
    advice: "choose ports and names under a lock, or let the platform choose them",
    async keep(world) {
      const all = ["papi-prod-1", "papi-prod-2", "papi-prod-3"]
      await Promise.all(all.map((id) => world.start(id)))
      await Promise.all(all.map((id) => world.get(id, "/")))
      assert.deepEqual([...(await world.ids())].sort(), all)
      const addresses = await Promise.all(all.map(async (id) => (await world.inspect(id)).address))
      assert.equal(new Set(addresses).size, all.length, `they share an address: ${addresses.join(", ")}`)
    },
  },
  {
    family: "stop",
    title: "stops an instance with a signal first, and logs its last output",
    because:
      "an instance that is killed immediately drops open requests, and its last output explains why it exited",
    advice: "send SIGTERM (or the platform's own request) and wait; keep its output until it is forgotten",
    async keep(world) {
      await world.start("papi-prod-1")
      await world.get("papi-prod-1", "/")
      await world.stop("papi-prod-1", 20_000)
      assert.equal((await world.inspect("papi-prod-1")).state, "ended")
      await world.until("its last output in the log", async () => {
        await world.ids()
        return world.under.log("papi-prod-1").includes("leaving")
      })
    },
  },
  {
    family: "stop",
    title: "kills an instance that ignores the signal after the grace period",
    because: "such an instance would otherwise block its capacity and the rollout for ever",
    advice: "after the grace period, kill the instance (SIGKILL, terminate), and respond once it has exited",
    async keep(world) {
      await world.start("papi-prod-1", { STUBBORN: "yes" })
      await world.get("papi-prod-1", "/")
      await world.stop("papi-prod-1", 200)
      assert.equal((await world.inspect("papi-prod-1")).state, "ended")
      assert.notEqual(world.compute.wasKilled?.("papi-prod-1"), false)
    },
  },
  {
    family: "end",
    title: "reports a crash with its exit code, and does not restart the instance",
    because: "crashes are evidence against a release, and a silent restart would hide them",
    advice: "switch every restart policy of the platform off, and keep the exit code until it is forgotten",
    async keep(world) {
      await world.start("papi-prod-1")
      await world.get("papi-prod-1", "/")
      await world.provoke("papi-prod-1", "/crash")
      const { exit } = await world.ended("papi-prod-1")
      assert.deepEqual([exit?.code, exit?.because], [7, "exited with code 7"])
      await world.start("papi-prod-1")
      assert.equal(
        (await world.inspect("papi-prod-1")).state,
        "ended",
        "an instance was restarted after it exited",
      )
    },
  },
  {
    family: "end",
    title: "does not report an instance as running that was killed from outside",
    because: "traffic is sent to instances that are reported as running",
    advice: "list the instances that the kernel or the platform has now, not those that were started once",
    async keep(world) {
      await world.start("papi-prod-1")
      await world.get("papi-prod-1", "/")
      await world.kill("papi-prod-1")
      assert.match((await world.ended("papi-prod-1")).exit?.because ?? "", /SIGKILL|exit|ended/)
    },
  },
  {
    family: "survival",
    title: "keeps instances running when the agent exits, and finds them again at their addresses",
    because: "agents are restarted and upgraded while instances serve traffic",
    advice:
      "detach it from the process that starts it; keep what is needed to find it on disk or with the platform",
    async keep(world) {
      await world.start("papi-prod-1")
      await world.get("papi-prod-1", "/")
      const before = await world.inspect("papi-prod-1")
      world.compute = world.under.reopen()
      const { address, state } = await world.inspect("papi-prod-1")
      assert.deepEqual([state, address], ["running", before.address])
      assert.equal(await world.get("papi-prod-1", "/"), "well")
      await world.stop("papi-prod-1", 5_000)
      assert.equal((await world.inspect("papi-prod-1")).state, "ended")
    },
  },
  {
    family: "drift",
    title: "keeps an instance from changing its own files, and reports files that root changed",
    because: "only unchanged files are the ones that were tested",
    advice:
      "run each instance from its own read-only copy, compare it with the artifact on every `list`, and report the differences",
    cannot: ({ under }) =>
      under.cannotObserve?.differences
        ? "the driver does not report differences, so modified instances will not be detected"
        : under.edit === undefined
          ? "the driver has no `edit` verb, which this check needs to modify an instance"
          : undefined,
    async keep(world) {
      await world.start("papi-prod-1")
      await world.start("papi-prod-2")
      // Root in a plain process may write where other users may not; in a container, no user may.
      if (JSON.parse(await world.get("papi-prod-1", "/who")).uid !== 0)
        assert.match(await world.get("papi-prod-1", "/write"), /^(EACCES|EROFS)$/)
      await world.under.edit?.("papi-prod-1", "papi.json", '{"flaw":"none","edited":true}')
      const found = await world.until("the difference", async () => {
        const { differences } = await world.inspect("papi-prod-1")
        return differences.length > 0 && differences
      })
      assert.equal(found.length, 1)
      assert.match(found.map(({ path, what }) => `${path} ${what}`).join(), /papi\.json changed$/)
      assert.deepEqual((await world.inspect("papi-prod-2")).differences, [])
    },
  },
  {
    family: "refusal",
    title: "refuses a missing artifact, and leaves nothing behind",
    because: "a release that cannot start must not look like one that runs and is unhealthy",
    advice: "check the artifact before anything is created; when a later step fails, undo the earlier ones",
    async keep(world) {
      const missing = {
        ...world.spec("papi-prod-1"),
        digest: `sha256:${"0".repeat(64)}` as Digest,
      }
      const by = { app: "papi", epoch: 3, generation: 1 }
      await assert.rejects(world.compute.start(missing, by, world.signal()), /sha256:000/)
      assert.deepEqual(await world.ids(), [])
    },
  },
  {
    family: "refusal",
    title: "refuses an id that is a path, and treats an unknown id as already removed",
    because: "ids are used as folder names, and stopping an instance twice must succeed",
    advice: "report success for `stop` and `forget` of an unknown id",
    async keep(world) {
      await assert.rejects(world.start("../../etc"), /is not an instance id/)
      await world.stop("papi-prod-9", 0)
      await world.compute.forget("papi-prod-9")
      assert.deepEqual(await world.ids(), [])
    },
  },
  {
    family: "forget",
    title: "removes all resources of a forgotten instance except its log",
    because: "leftover files fill the disk, but the log is needed to diagnose an exit",
    advice: "on `forget`, remove the copy, the record and the platform's resources",
    async keep(world) {
      await world.start("papi-prod-1")
      await world.get("papi-prod-1", "/")
      await world.stop("papi-prod-1", 5_000)
      await world.compute.forget("papi-prod-1")
      assert.deepEqual(await world.ids(), [])
      assert.match(world.under.log("papi-prod-1"), /up/)
    },
  },
]
