import { autonomyFor } from "../decision/autonomy.ts"
import type { RegionName } from "../model/ids.ts"
import type { Policy, RegionPolicy } from "../model/policy.ts"
import type { Application } from "../state/application.ts"

/** The first gate that these policies declare for a region. */
export const gateIn = (policies: readonly Policy[], region: RegionName): RegionPolicy["gate"] =>
  policies.flatMap(({ regions }) => regions.find(({ name }) => name === region)?.gate ?? [])[0]

/** Whether one of these policies lets a release into the region only with an approval. */
export const needsApproval = (app: Application, policies: readonly Policy[], region: RegionName): boolean =>
  gateIn(policies, region) !== undefined ||
  policies.some((policy) => autonomyFor(policy, region, "advance", app.earned) === "manual")
