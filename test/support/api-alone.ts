import { subscribe, unsubscribe } from "node:diagnostics_channel"
import type { FastifyInstance } from "fastify"
import type { ApiParts } from "../../src/api/parts.ts"
import { createApi } from "../../src/api/server.ts"
import { decide } from "../../src/core/decide.ts"
import type { Command } from "../../src/core/state/input.ts"
import { AppNames } from "../../src/engine/app-names.ts"
import type { UserDirectory } from "../../src/ports/users.ts"
import type { CoreWorld } from "../../src/testing/core-world.ts"

export const token = "a-token-of-this-test"

/**
 * The API's real server above one application, which decides on each command and never changes. `changed`
 * names everything that a request would have changed, and `routes` is the server's own route table.
 */
export async function apiAlone(
  world: CoreWorld,
  {
    apps = ["papi"],
    users,
    pages,
    gitHostOf,
    domain,
  }: {
    readonly apps?: readonly string[]
    readonly users?: UserDirectory
    readonly gitHostOf?: ApiParts["gitHostOf"]
    readonly domain?: ApiParts["domain"]
    readonly pages?: ApiParts["pages"]
  } = {},
) {
  const changed: string[] = []
  const changes = (name: string, response?: unknown) => () => {
    changed.push(name)
    return response
  }
  const known = new Set(apps)
  const engine = {
    names: new AppNames((app) => known.has(app)),
    apps: () => apps,
    state: (app: string) => (known.has(app) ? world.state : undefined),
    version: () => 1,
    conditions: () => [],
    follows: () => false,
    checkRepository: async () => ({ kind: "not-yet", because: "" }),
    defaultBranch: async () => "main",
    hint: () => undefined,
    submit: async (_app: string, command: Command, by: string) => {
      changed.push(command.type)
      const decided = decide(world.state, { ...command, at: world.now, by })
      return "refused" in decided
        ? { kind: "refused", refusal: decided.refused }
        : { kind: "done", version: 1 }
    },
  }
  const parts = {
    engine,
    token,
    users,
    pages,
    gitHostOf,
    domain,
    checksOf: () => undefined,
    clock: { now: () => world.now, mono: () => 0 },
    journal: { read: async () => [] },
    histories: { of: async () => ({ rollouts: [] }) },
    policies: { get: async () => undefined, set: changes("pin-policy") },
    inbox: { accept: changes("measure", {}) },
    agents: new Map([["local", {}]]),
    fleet: {
      joined: () => [],
      invite: changes("invite", {}),
      drain: changes("drain-server"),
      undrain: changes("undrain-server"),
      remove: changes("remove-server", true),
    },
    killSwitch: { because: () => [], set: changes("set-kill-switch"), lift: changes("lift-kill-switch") },
    metricsSources: () => ({}),
    checkPins: () => undefined,
    sealer: { seal: () => "sealed" },
    log: { warn: () => undefined },
  }
  const routes: { readonly method: string; readonly url: string }[] = []
  const collectRoutes = (message: unknown): void =>
    void (message as { readonly fastify: FastifyInstance }).fastify.addHook("onRoute", ({ method, url }) => {
      routes.push(...[method].flat().map((one) => ({ method: one, url })))
    })
  subscribe("fastify.initialization", collectRoutes)
  const api = createApi(parts as unknown as ApiParts)
  unsubscribe("fastify.initialization", collectRoutes)
  return { api: await api, changed, routes }
}
