import type { ControlPlane } from "../../../test/support/control-plane.ts"

/** The fields that a run reads. The API's views do not show the kind of a hold. */
export type JournalEvent = {
  readonly type: string
  readonly rollout?: number
  readonly hold?: { readonly why: string; readonly weight: string }
}

/** An application's events, oldest first. */
export async function readJournal(plane: ControlPlane, app: string): Promise<readonly JournalEvent[]> {
  const response = await fetch(`${plane.url}/v1/apps/${app}/journal`, {
    headers: { authorization: `Bearer ${plane.token}` },
    signal: AbortSignal.timeout(60_000),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`the journal of ${app}: ${response.status} ${text}`)
  return text
    .split("\n")
    .filter(Boolean)
    .map((line) => (JSON.parse(line) as { readonly event: JournalEvent }).event)
}
