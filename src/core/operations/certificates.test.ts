import { expect, it } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import type { CertificateProblem } from "../model/certificate-problem.ts"

const day = 86_400_000
const host = "shop.test"

/** A live application, and the events from observing one server's certificates. */
function watched() {
  const world = served()
  const observe = (certificates: readonly CertificateProblem[] | undefined, server = "local") =>
    world
      .dispatch(
        { type: "observed", servers: [{ server, instances: [], routes: {}, released: [], certificates }] },
        "immunity",
      )
      .events.filter(({ type }) => type.startsWith("certificate-"))
  return { world, observe }
}

it("a certificate problem is reported when it begins and shortly before expiry", () => {
  const { world, observe } = watched()
  const until = world.now + 20 * day
  const ending = [{ host, from: until - 90 * day, until, problem: "it is not renewed" }]
  const event = { type: "certificate-failing", host, server: "local", until }
  expect(observe(ending)).toEqual([{ ...event, pressing: false }])
  world.now += 16 * day
  expect(observe(ending)).toEqual([])
  world.now += 1 * day
  expect(observe(ending)).toEqual([{ ...event, pressing: true }])
  world.now += 5 * day
  expect(observe(ending)).toEqual([])
  expect(observe([])).toEqual([{ type: "certificate-mended", host }])
  expect(observe([])).toEqual([])
})

it("a host that never had a certificate is reported once", () => {
  const { world, observe } = watched()
  const missing = [{ host, problem: "no answer from the authority" }]
  expect(observe(missing)).toMatchObject([{ pressing: true, until: undefined }])
  world.now += 30 * day
  expect(observe(missing)).toEqual([])
})

it("only the server that reported trouble with a certificate can end it", () => {
  const { observe } = watched()
  observe([{ host, problem: "no answer from the authority" }], "a")
  expect(observe([], "b")).toEqual([])
  expect(observe(undefined, "a")).toEqual([])
  expect(observe([], "a")).toEqual([{ type: "certificate-mended", host }])
})
