import { expect, it } from "vitest"
import { AppNames } from "../engine/app-names.ts"
import type { ApiParts } from "./parts.ts"
import { createApi } from "./server.ts"

it("a request during startup waits for the journal instead of getting a 404", async () => {
  const { promise: ready, resolve } = Promise.withResolvers<void>()
  let apps: readonly string[] = []
  const engine = {
    names: new AppNames(() => true),
    apps: () => apps,
    state: () => undefined,
  } as unknown as ApiParts["engine"]
  const clock = { mono: () => 0 }
  const api = await createApi({ engine, clock, ready, token: "t" } as unknown as ApiParts)
  let hasResponded = false
  const pending = api.inject({ method: "GET", url: "/v1/apps" }).then((response) => {
    hasResponded = true
    return response
  })
  await new Promise((done) => setTimeout(done, 50))
  expect(hasResponded).toBe(false)
  apps = []
  resolve()
  expect((await pending).statusCode).toBe(200)
  await api.close()
})
