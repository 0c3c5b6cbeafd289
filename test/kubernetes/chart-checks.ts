import assert from "node:assert/strict"
import type { Builder } from "./chart-images.ts"
import type { ChartShop } from "./chart-shop.ts"
import type { Installation } from "./installation.ts"

export const chart = "deploy/kubernetes"

/** The surroundings of a scenario. */
export type ChartContext = Builder & {
  readonly install: (namespace: string, secrets?: Readonly<Record<string, string>>) => Promise<Installation>
  readonly shop: (repository: string) => ChartShop
}

/** Runs `act` under traffic, of which no request may fail. */
export async function withoutFailures(
  installation: Installation,
  act: () => Promise<unknown>,
): Promise<string> {
  const users = await installation.traffic()
  await act().finally(() => users.stop())
  const failed = users.seen.filter(({ failure }) => failure !== undefined)
  const examples = failed.slice(0, 5).map(({ at, failure }) => `${new Date(at).toISOString()} ${failure}`)
  assert.ok(users.seen.length > 0, "no request was sent")
  assert.equal(
    failed.length,
    0,
    `${failed.length} of ${users.seen.length} requests failed: ${examples.join("; ")}`,
  )
  return `0 of ${users.seen.length} requests failed`
}
