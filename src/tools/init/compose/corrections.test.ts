import { describe, expect, it } from "vitest"
import { correctionOf, type Evidence, withObservations } from "./corrections.ts"
import { proposed, web } from "./product.fixture.ts"
import type { Proposal } from "./proposal.ts"
import type { Failure, ProductRun } from "./run-product.ts"

const { proposal: first, services } = proposed({
  web,
  helper: { build: "." },
  proxy: { image: "nginx", ports: ["80:80", "443:443"] },
})

const [migrate, upgrade] = ["migrate", "upgrade"].map((run) => ({ service: "web", run })) as [
  { service: string; run: string },
  { service: string; run: string },
]

const corrected = (seen: Partial<Evidence>, proposal: Partial<Proposal> = {}) =>
  correctionOf({
    ...{ services, domain: "shop.example.com", hasOpenValues: false, chosen: [] },
    ...seen,
    proposal: { ...first, ...proposal },
  })

const failing = (stage: Failure["stage"], others: Partial<Failure> = {}) => ({
  failure: { stage, because: "it failed", log: "", ...others },
})

it.for<[string, Partial<Evidence>, object]>([
  [
    "a container ends",
    failing("start", { container: "helper", end: "finished" }),
    { services: { helper: { role: "instance", once: true } } },
  ],
  [
    "a container never listens",
    failing("start", { container: "helper", end: "silent" }),
    { services: { helper: { role: "worker" } } },
  ],
  [
    "the proxy does not listen on its plain port",
    failing("start", { container: "proxy", end: "silent" }),
    { services: { proxy: { port: 443, tls: true } } },
  ],
  [
    "it fails without the owner's values",
    { ...failing("start"), hasOpenValues: true },
    { needsStandIns: true },
  ],
])("guesses again if %s", ([, seen, proposal]) => {
  expect(corrected(seen)).toMatchObject({ proposal, isGuess: true })
})

it.for<[string, Partial<Evidence>]>([
  ["it works", {}],
  ["the build fails", { ...failing("build"), hasOpenValues: true }],
  ["the entry ends", failing("start", { container: "proxy", end: "finished" })],
  ["a container with a published port never listens", failing("start", { container: "web", end: "silent" })],
  [
    "the owner chose the role",
    { ...failing("start", { container: "helper", end: "silent" }), chosen: ["helper"] },
  ],
])("changes nothing if %s", ([, seen]) => {
  expect(corrected(seen)).toBeUndefined()
})

describe("a guessed migration", () => {
  it.for<Partial<Evidence>>([
    { tables: { before: 0, after: 0, isUsed: true } },
    failing("page", { log: 'error: relation "orders" does not exist' }),
  ])("is tried if the tables are missing (%#)", (seen) => {
    expect(corrected(seen, { otherReleases: [migrate, upgrade] })).toMatchObject({
      proposal: { release: migrate, otherReleases: [upgrade] },
      isGuess: true,
    })
  })

  it("makes way for the next one if it fails", () => {
    const correction = corrected(failing("release"), { release: migrate, otherReleases: [upgrade] })
    expect(correction?.proposal.release).toEqual(upgrade)
  })

  it.for(["release", "repeat"] as const)("is removed for good if it fails at the stage %s", (stage) => {
    const correction = corrected(failing(stage), { release: migrate })
    expect(correction).toEqual({ proposal: first, because: "web: migrate fails, so it is removed" })
  })
})

it("keeps a declared migration that fails", () => {
  const declared = { release: migrate, otherReleases: [upgrade], isReleaseDeclared: true }
  expect(corrected(failing("release"), declared)).toBeUndefined()
})

it.for<[ProductRun, boolean, object]>([
  [{ tables: { before: 0, after: 3, isUsed: true } }, true, { release: "atStart" }],
  [{ tables: { before: 3, after: 3, isUsed: true } }, true, { release: undefined }],
  [{ needsToRunAlone: true }, false, { singletonBecause: expect.stringContaining("does not start beside") }],
  [
    { dataFiles: ["data/orders.json"] },
    true,
    { singletonBecause: expect.stringContaining("data/orders.json") },
  ],
  [{ dataFiles: ["data/orders.json"] }, false, { singletonBecause: undefined }],
])("records the observation %j", ([run, mayLimitCopies, expected]) => {
  expect(withObservations(first, run, mayLimitCopies)).toMatchObject(expected)
})
