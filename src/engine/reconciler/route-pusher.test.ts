import { expect, it } from "vitest"
import type { RouteSpec } from "../../core/state/effects.ts"
import type { Agent } from "../../ports/agent.ts"
import type { RouterState } from "../../ports/router.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { ManualClock } from "../../testing/manual-clock.ts"
import { serverWith } from "../../testing/observed.ts"
import { type Dependencies, defaultPace as pace } from "../dependencies.ts"
import { CommandChannel } from "./command-channel.ts"
import { RoutePusher } from "./route-pusher.ts"

const { signal } = new AbortController()

it.each<[string, Partial<RouteSpec>, Partial<RouterState>, number]>([
  ["a router that reports it", {}, {}, 1],
  ["a router that lost it", {}, { apps: {} }, 3],
  ["a router with another generation", {}, { apps: { papi: { epoch: 1, generation: 9, routes: [] } } }, 3],
  ["a degraded router", {}, { degraded: "the state cannot be written" }, 3],
  ["a router that others can change", { router: "gateway" }, {}, 3],
  ["replicas", { routers: ["local", "other"] }, {}, 3],
])("repeats an unchanged table only where that can matter: %s", async (_, route, reported, expected) => {
  const clock = new ManualClock()
  let table = { epoch: 1, generation: 0, routes: [] }
  const agent: Pick<Agent, "server" | "fence" | "setRoutes"> = {
    server: "local",
    fence: async () => ({ kind: "done" }),
    async setRoutes({ generation }) {
      table = { ...table, generation }
      return { kind: "applied" }
    },
  }
  const parts = { agents: new Map([["local", agent]]), clock, pace } as unknown as Dependencies
  const channel = new CommandChannel(parts, "papi", 1, () => undefined)
  await channel.fence(() => false, signal)
  const pusher = new RoutePusher(channel)
  const routes = [{ route: "papi/production", pools: [], ...route } as RouteSpec]
  const turn = async (): Promise<void> => {
    const router = { apps: { papi: table }, ...reported } as RouterState
    const servers = new Map([["local", { ...serverWith("local", []), router }]])
    await pusher.push(new CoreWorld().state, routes, { servers, problems: {} }, signal)
    await clock.advance(pace.push)
  }
  for (let count = 0; count < 3; count++) await turn()
  expect(table.generation).toBe(expected)

  // A failure must end with its cause, although the table is still the same.
  channel.recordError({ kind: "routes-unknown", server: "local" }, new Error("waiting to renew the lease"))
  await turn()
  expect(channel.failures.all).toEqual([])
})
