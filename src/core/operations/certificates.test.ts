import { expect, it } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import type { CertificateTrouble } from "../model/certificate-trouble.ts"

const day = 86_400_000
const host = "shop.test"

/** A live application, and the events from observing one server's certificates. */
function watched() {
  const world = served()
  const look = (certificates: readonly CertificateTrouble[] | undefined, server = "local") =>
    world
      .give(
        { type: "observed", servers: [{ server, instances: [], routes: {}, released: [], certificates }] },
        "immunity",
      )
      .events.filter(({ type }) => type.startsWith("certificate-"))
  return { world, look }
}

it("a certificate problem is reported when it begins and shortly before expiry", () => {
  const { world, look } = watched()
  const until = world.now + 20 * day
  const ending = [{ host, from: until - 90 * day, until, problem: "it is not renewed" }]
  const event = { type: "certificate-failing", host, server: "local", until }
  expect(look(ending)).toEqual([{ ...event, pressing: false }])
  world.now += 16 * day
  expect(look(ending)).toEqual([])
  world.now += 1 * day
  expect(look(ending)).toEqual([{ ...event, pressing: true }])
  world.now += 5 * day
  expect(look(ending)).toEqual([])
  expect(look([])).toEqual([{ type: "certificate-mended", host }])
  expect(look([])).toEqual([])
})

it("a host that never had a certificate is reported once", () => {
  const { world, look } = watched()
  const missing = [{ host, problem: "no answer from the authority" }]
  expect(look(missing)).toMatchObject([{ pressing: true, until: undefined }])
  world.now += 30 * day
  expect(look(missing)).toEqual([])
})

it("only the server that reported trouble with a certificate can end it", () => {
  const { look } = watched()
  look([{ host, problem: "no answer from the authority" }], "a")
  expect(look([], "b")).toEqual([])
  expect(look(undefined, "a")).toEqual([])
  expect(look([], "a")).toEqual([{ type: "certificate-mended", host }])
})
