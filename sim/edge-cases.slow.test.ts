import { describe, expect, it } from "vitest"
import { isGone } from "../src/core/operations/remove.ts"
import type { Cluster } from "./cluster.ts"
import { at, haltProduction, runScenario, secondAt, world } from "./edge-cases.ts"
import type { Fired } from "./faults.ts"
import { submit } from "./operators.ts"
import type { ReleasePlan, ScenarioEvent } from "./scenario.ts"

const fault = (site: string, count: number, kind: Fired["kind"], forMs = 3_000): Fired => ({
  site,
  count,
  kind,
  forMs,
})

describe("control plane faults", () => {
  it("a command whose response is lost is retried with its ID and takes effect once", async () => {
    const lost = [fault("plane1>store.append", 1, "lost-ack")]
    const { happened } = await runScenario(world("good"), lost)
    expect(happened("app-added")).toBe(1)
  })

  it("a stored halt is applied by the next control plane if the first one crashes", async () => {
    await runScenario(world("good"), [], (cluster) => {
      at(cluster, secondAt + 10_000, () => haltProduction(cluster, "halt-1"))
      at(cluster, secondAt + 10_200, () => cluster.planes[0]?.crash("kill -9"))
      at(cluster, secondAt + 14_000, () => cluster.planes[0]?.start())
      at(cluster, secondAt + 25_000, () => {
        const state = cluster.check.log.state("papi")
        const halted = Object.values(state?.rollouts ?? {}).find(
          ({ phase }) => phase.name === "holding" && phase.hold.why === "halted",
        )
        const route = cluster.server.tables.papi?.routes.find(({ route }) => route === "papi/prod")
        const weight = route?.pools.find(({ pool }) => pool === `r${halted?.number}`)?.weight
        if (!halted || weight !== 0) cluster.check.violated("scenario", `it has ${weight}% of traffic`)
      })
    })
  })

  it("an unreachable router keeps its table, no instance stops, and the rollout continues afterwards", async () => {
    const result = await runScenario(
      world("good", [{ at: secondAt + 6_000, kind: "router-unreachable", forMs: 20_000 }]),
      [],
      (cluster) => {
        let before = ""
        const table = () => JSON.stringify(cluster.server.tables)
        at(cluster, secondAt + 6_100, () => {
          before = table()
        })
        at(cluster, secondAt + 25_900, () => {
          if (table() !== before) cluster.check.violated("scenario", "the table changed")
        })
      },
    )
    expect(result.second).toBe("succeeded")
  })

  it("a router that lost its routes receives them again immediately", async () => {
    await runScenario(world("good"), [], (cluster) => {
      at(cluster, secondAt - 3_000, () => {
        cluster.server.tables = {}
      })
      at(cluster, secondAt + 1_000, () => {
        const pools = cluster.server.tables.papi?.routes.find(({ route }) => route === "papi/prod")?.pools
        if (!pools?.some(({ weight }) => weight === 100))
          cluster.check.violated("scenario", "nobody is served")
      })
    })
  })

  it("mirroring that cannot be stopped blocks the rollout and is reported", async () => {
    const { apps, ...more } = world("good", [{ at: 38_000, kind: "router-unreachable", forMs: 30_000 }])
    const later = ({ at, ...more }: ReleasePlan): ReleasePlan => ({ ...more, at: at * 2 })
    const mirrored = {
      ...more,
      apps: apps.map((app) => ({ ...app, mirror: true, releases: app.releases.map(later) })),
    }
    const result = await runScenario(mirrored, [], (cluster) => {
      at(cluster, 66_000, () => {
        const rollouts = Object.values(cluster.check.log.state("papi")?.rollouts ?? {})
        const mirroring = rollouts.filter(({ region }) => region === "sandbox")[1]
        const { phase } = mirroring ?? {}
        if (phase?.name === "succeeded" || (phase?.name === "shifting" && phase.reachedAt !== undefined))
          cluster.check.violated("scenario", "it went on although the copying could not be ended")
        const shown = (cluster.planes[0]?.engine?.conditions("papi") ?? []).map(({ kind }) => kind)
        if (!shown.includes("routes-unknown"))
          cluster.check.violated("scenario", `what is shown: ${shown.join(", ") || "nothing"}`)
        const copied = cluster.server.tables.papi?.routes.some(({ mirror }) => mirror !== undefined)
        if (!copied) cluster.check.violated("scenario", "the world does not copy then; move the fault")
      })
    })
    expect(result.second).toBe("succeeded")
  })

  it("of two concurrent releases, only the bad one is rolled back and locked", async () => {
    const { apps, ...more } = world("good")
    const [app] = apps
    if (!app) throw new Error("there is no application")
    const releases = [
      { at: 0, nature: "good", irreversible: false },
      { at: secondAt, nature: "errors", irreversible: false },
    ] as const
    const result = await runScenario({ ...more, apps: [app, { ...app, name: "mami", releases }] })
    expect(result.second).toBe("succeeded")
    expect(result.happened("locked")).toBe(0)
    const others = result.cluster.store.streams.get("mami")?.map(({ event }) => event.type)
    expect(others).toContain("rolled-back")
  })

  it.each(["crash-before", "crash-after"] as const)(
    "after a %s of any routing table, the router matches the decided state",
    async (kind) => {
      for (let nth = 4; nth <= 16; nth += 2) {
        const result = await runScenario(world("good"), [fault("plane1>agent.routes", nth, kind)])
        expect(result.second).toBe("succeeded")
      }
    },
  )

  it.each(["crash-before", "crash-after"] as const)(
    "a %s at any start of an instance leaves no orphan",
    async (kind) => {
      for (let nth = 1; nth <= 6; nth++) {
        const { cluster, second } = await runScenario(world("good"), [fault("plane1>agent.start", nth, kind)])
        const running = [...cluster.server.instances].flatMap(([id, { stopped }]) => (stopped ? [] : [id]))
        const recorded = cluster.check.log
          .state("papi")
          ?.regions.flatMap(({ instances }) => Object.keys(instances))
        expect(cluster.faults.fired).toHaveLength(1)
        expect([second, running.sort()]).toEqual(["succeeded", recorded?.sort()])
      }
    },
  )

  it("a control plane that was paused for longer than its lease takes no further action", async () => {
    const result = await runScenario(
      world("errors", [{ at: secondAt + 3_000, kind: "pause", replica: 0, forMs: 20_000 }], 2),
    )
    expect(result.second).toBe("rolled-back")
    const epochs = result.cluster.store.leases.get("app/papi")?.epoch ?? 0
    expect(epochs).toBeGreaterThan(1)
  })

  it("hours without a control plane change no route, and the analysis resumes", async () => {
    const away = { at: secondAt + 18_000, kind: "crash", replica: 0, forMs: 3 * 3_600_000 } as const
    const result = await runScenario(world("good", [away]), [], (cluster) => {
      let before = ""
      const weights = () => JSON.stringify(cluster.server.tables.papi?.routes)
      at(cluster, away.at + 100, () => {
        before = weights()
      })
      at(cluster, away.at + away.forMs - 100, () => {
        if (weights() !== before) cluster.check.violated("scenario", "the routes changed")
      })
    })
    expect(result.second).toBe("succeeded")
  })

  it.each(["nan", "reset", "frozen", "zero"] as const)(
    "incorrect counters (%s) neither pass nor fail a release",
    async (lie) => {
      const result = await runScenario(
        world("good", [{ at: secondAt + 7_000, kind: "metrics", lie, forMs: 18_000 }]),
      )
      expect(result.happened("quarantined")).toBe(0)
    },
  )

  it.each([3_600_000, -3_600_000])(
    "a wall clock jump of %i ms neither ends a bake nor fails a release",
    async (byMs) => {
      const jump = { at: secondAt + 26_000, kind: "clock-jump", replica: 0, byMs } as const
      const result = await runScenario(world("good", [jump]))
      expect(result.happened("quarantined")).toBe(0)
      expect(result.second).toBe("succeeded")
    },
  )

  it("a fix is not failed for errors that the baseline already has", async () => {
    const { apps, ...more } = world("good")
    const releases = [
      { at: 0, nature: "errors", irreversible: false },
      { at: 30_000, nature: "good", irreversible: false },
    ] as const
    const result = await runScenario({
      ...more,
      calmFrom: 20_000,
      apps: apps.map((app) => ({ ...app, releases })),
    })
    expect(result.second).toBe("succeeded")
  })

  it("a notifier that never responds changes no verdict", async () => {
    const outage = { at: 100, kind: "partition", replica: 0, from: "notifier", forMs: 60_000 } as const
    const result = await runScenario(world("errors", [outage]))
    expect(result.second).toBe("rolled-back")
  })

  it("a hanging repository times out and is polled again, while rollouts continue", async () => {
    const hangs = Array.from({ length: 4 }, (_, n) => fault("plane1>source.head", n + 3, "drop"))
    const result = await runScenario(world("good"), hangs)
    expect(result.second).toBe("succeeded")
  })

  it("a full store blocks new work, changes no route, and loses nothing", async () => {
    const full = { at: secondAt + 5_000, kind: "store", lie: "full", forMs: 15_000 } as const
    const result = await runScenario(world("errors", [full]))
    expect(result.second).toBe("rolled-back")
  })
})

describe("a restarted control plane", () => {
  /** When the servers responded and the repository was polled, after it was started again at 91 s, before 190 s. */
  const pollsDuring = async (silentFor: number) => {
    const reported: number[] = []
    const polled: number[] = []
    const restarts: readonly ScenarioEvent[] = [
      { at: 90_000, kind: "crash", replica: 0, forMs: 1_000 },
      { at: 90_500, kind: "partition", replica: 0, from: "agent", forMs: silentFor },
    ]
    const _result = await runScenario(world("good", restarts), [], ({ server, source, timeline }) => {
      const noted = (times: number[]) => {
        if (timeline.now > 91_000 && timeline.now < 190_000) times.push(timeline.now)
      }
      const observe = server.observe.bind(server)
      server.observe = (apps) => {
        noted(reported)
        return observe(apps)
      }
      const head = source.head.bind(source)
      source.head = (app) => {
        noted(polled)
        return head(app)
      }
    })
    return { onEvents: reported[0], polled: polled[0] ?? Number.NaN }
  }

  it("assigns no rollout number until its servers have reported the numbers that they know", async () => {
    const { onEvents, polled } = await pollsDuring(15_000)
    expect(onEvents).toBeGreaterThan(105_000)
    expect(polled).toBeGreaterThan(onEvents ?? Number.NaN)
  })

  it("waits 30 seconds for unresponsive servers", async () => {
    const { onEvents, polled } = await pollsDuring(110_000)
    expect(onEvents).toBe(undefined)
    expect(polled).toBeGreaterThan(121_000)
    expect(polled).toBeLessThan(135_000)
  })
})

it("a webhook that arrives during a poll triggers another poll immediately", async () => {
  const pollsDuring: number[] = []
  const _result = await runScenario(world("good"), [], ({ source, planes, timeline }) => {
    const head = source.head.bind(source)
    source.head = (app) => {
      pollsDuring.push(timeline.now)
      if (pollsDuring.length === 3) planes[0]?.engine?.hint("papi")
      return head(app)
    }
  })
  const [, , hinted = 0, next = Number.NaN, later = Number.NaN] = pollsDuring
  expect(next - hinted).toBeLessThan(500)
  expect(later - next).toBeGreaterThan(500)
})

describe("an application that is removed", () => {
  const removed = (cluster: Cluster) => {
    const state = cluster.check.log.state("papi")
    return state !== undefined && isGone(state)
  }
  const runs = ({ server, timeline }: Cluster) =>
    [...server.instances.values()].filter(
      ({ stopped, endedAt = Number.POSITIVE_INFINITY }) => !stopped && endedAt > timeline.now,
    )
  const removal = (cluster: Cluster) =>
    submit(cluster, "papi", { type: "remove-app", reason: "nobody uses it" }, "Mira", "remove-1")

  it("leaves nothing behind despite a control plane crash, and serves again once it is added again", async () => {
    const result = await runScenario(world("good", [], 2), [], (cluster) => {
      at(cluster, 48_000, () => removal(cluster))
      at(cluster, 49_000, () => cluster.planes[0]?.crash("kill -9"))
      at(cluster, 69_000, () => cluster.planes[0]?.start())
      at(cluster, 68_000, () => {
        if (!removed(cluster)) cluster.check.violated("L2", "it is not gone")
        if (runs(cluster).length > 0) cluster.check.violated("L2", `${runs(cluster).length} instances run`)
        const routes = cluster.server.tables.papi?.routes
        if (routes?.length !== 0) cluster.check.violated("L2", `${routes?.length} routes are left`)
      })
    })
    expect(result.happened("app-added")).toBe(2)
    expect(runs(result.cluster).length).toBeGreaterThan(0)
  })

  it("cannot be added again until its last instance has stopped, and drains requests first", async () => {
    const result = await runScenario(world("good"), [], (cluster) => {
      at(cluster, 48_000, () => {
        removal(cluster)
        submit(
          cluster,
          "papi",
          { type: "add-app", source: { url: "papi", branch: "main" } },
          "Mira",
          "add-at-once",
        )
      })
    })
    const types = result.cluster.store.streams.get("papi")?.map(({ event }) => event.type) ?? []
    expect(types.indexOf("app-cleared")).toBeGreaterThan(types.indexOf("app-removed"))
    expect(types.lastIndexOf("app-added")).toBeGreaterThan(types.indexOf("app-cleared"))
  })
})
