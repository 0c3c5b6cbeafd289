import type { AppView, ProtectionView } from "../../api/contract/views.ts"
import type { Client } from "../../lib/api-client.ts"
import type { Diagnosis } from "./diagnosis.ts"

/** No further check is requested after this time, because each takes seconds. */
const budgetMs = 30_000

const states: Readonly<Record<ProtectionView["state"], Diagnosis["state"]>> = {
  passed: "well",
  accepted: "note",
  missing: "problem",
  unchecked: "unknown",
}

/** Has each application checked again, first those with a gap. Without a token, it shows the earlier results. */
export async function protectionFindings(
  client: Pick<Client, "send">,
  apps: readonly Pick<AppView, "app" | "protection">[],
): Promise<readonly Diagnosis[]> {
  const isMissing = ({ protection = [] }: Pick<AppView, "protection">): number =>
    Number(protection.some(({ state }) => state === "missing"))
  const deadline = performance.now() + budgetMs
  const findings: Diagnosis[] = []
  for (const { app, protection = [] } of apps.toSorted((a, b) => isMissing(b) - isMissing(a))) {
    const current =
      protection.length > 0 && performance.now() < deadline
        ? await client
            .send<readonly ProtectionView[]>("post", `/v1/apps/${app}/protection/check`, {})
            .catch(() => protection)
        : protection
    for (const { region, state, sentence, action } of current)
      findings.push({
        about: app,
        state: states[state],
        says: `protection ${region}: ${sentence}`,
        next: action,
      })
  }
  return findings
}
