import { expect, it } from "vitest"
import { type ClusterApi, ClusterRefused } from "../../../ports/cluster-api.ts"
import { admit } from "./admission.ts"
import { Inspector } from "./inspector.ts"
import { type PlannedPool, placeholderDigest } from "./planned-pools.ts"

const pool = {
  app: "shop",
  region: "production",
  replicaSet: { metadata: { name: "shop" }, spec: { template: {} } },
} as PlannedPool
const denied = 'admission webhook "policy.example" denied the request'

it.each([
  [400, `${denied}: the label team is required`, "problem"],
  [406, denied, "problem"],
  [400, `${denied}: no signature for registry.example/shop@${placeholderDigest}`, "unknown"],
  [429, "too many requests", "unknown"],
  [500, "failed calling webhook", "unknown"],
])("reports %d, %s, as %s", async (status, message, state) => {
  const api: Partial<ClusterApi> = {
    namespace: "shop",
    call: () => Promise.reject(new ClusterRefused(status, message)),
  }
  const { findings } = await admit(new Inspector(api as ClusterApi), [pool])
  expect(findings).toMatchObject([{ state, says: expect.stringContaining(message) }])
})
