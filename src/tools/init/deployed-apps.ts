import type { AppSummary, AppView } from "../../api/contract/views.ts"
import { Client, serverUrl } from "../../lib/api-client.ts"

/** The longest wait for a control plane, in milliseconds. */
const timeout = 2_000

/** The applications of this machine's control plane; empty if it is unreachable. */
export async function deployedApps(): Promise<readonly AppView[]> {
  try {
    const apps = await read<readonly AppSummary[]>("/v1/apps")
    return await Promise.all(apps.map(({ app }) => read<AppView>(`/v1/apps/${app}`)))
  } catch {
    return []
  }
}

async function read<T>(path: string): Promise<T> {
  const server = new Client(serverUrl(undefined))
  const requestOptions = { headers: server.reading(), signal: AbortSignal.timeout(timeout) }
  const response = await fetch(`${server.url}${path}`, requestOptions)
  if (!response.ok) throw new Error(`${path}: ${response.status}`)
  return (await response.json()) as T
}
