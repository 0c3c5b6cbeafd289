import { expect, it } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import type { Digest } from "../model/ids.ts"
import type { ExplorePolicy } from "../model/policy.ts"
import { type Built, explorationSpec } from "./spec.ts"

function built(keys: string): Built {
  const text = `version: 1\napp: shop\nstart: serve\nregions: [{ name: a, listen: 8101 }]\n${keys}`
  const read = readPolicy(text, { file: "immunity.yaml" })
  if ("problems" in read) throw new Error(read.problems[0]?.message)
  return { digest: "sha256:0" as Digest, policy: read.policy }
}

const declared = "services: { db: postgresql:17 }"
const standIn = "explore: { services: [postgresql], env: { DATABASE_URL: postgres://127.77.0.1/throwaway } }"

/** The versions of the services of both releases, and the other servers. */
function servers(before: string, after = `${declared}\nexplore: true`): readonly string[] {
  const next = built(after)
  const { baseline, candidate, settings } = explorationSpec(
    next,
    built(before),
    next.policy.explore as ExplorePolicy,
  )
  const versions = [baseline, candidate].map(
    ({ run }) => run.services?.map((one) => one.definition.version) ?? [],
  )
  return [...versions, settings.services].map(String)
}

it("gives each release the services that it declares", () => {
  expect(servers("services: { db: postgresql:16 }")).toEqual(["16", "17", ""])
  expect(servers("services: { renamed: postgresql:16 }")).toEqual(["16", "17", ""])
})

it("gives a new service to the previous release too, unless that has another address for it", () => {
  expect(servers("")).toEqual(["17", "17", ""])
  expect(servers("run: { env: { DATABASE_URL: file:shop.db } }")).toEqual(["", "17", ""])
  expect(servers(standIn)).toEqual(["", "17", "postgresql"])
})

it("lets an address in explore.env replace a service", () => {
  expect(servers(declared, `${declared}\n${standIn}`)).toEqual(["", "", "postgresql"])
})
