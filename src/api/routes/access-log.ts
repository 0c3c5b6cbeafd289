import type { Application } from "../../core/state/application.ts"
import { errorText } from "../../lib/error-text.ts"
import { ApiError, type ApiParts } from "../parts.ts"

/** `text`: JSON lines. `problems`: by server, why its lines are missing. */
type AccessLogPage = {
  readonly text: string
  readonly next: string
  readonly problems: Readonly<Record<string, string>>
}

/** The next lines of each router, ordered by time within the page. `from` has a position for each server. */
export async function readAccessLog(
  { agents, engine }: ApiParts,
  { app, regions }: Application,
  from = "",
): Promise<AccessLogPage> {
  const positions = new URLSearchParams(from)
  if ([...positions.values()].some((position) => !/^\d{1,16}$/.test(position)))
    throw new ApiError(
      "bad-request",
      `from "${from}" is invalid; use the value of next from the previous response`,
    )
  const routers = [...agents.values()].filter(
    ({ server, instancesOnly }) =>
      !instancesOnly || regions.some(({ policy }) => policy.routers?.includes(server)),
  )
  const cluster = engine.cluster(app)
  const problems: Record<string, string> = {}
  const pages = await Promise.all(
    routers.map(async (agent): Promise<readonly string[]> => {
      const { server } = agent
      try {
        if (cluster?.problems[server] && !cluster.servers.has(server))
          throw new Error(cluster.problems[server])
        const page = await agent.accessLog?.(app, Number(positions.get(server)), AbortSignal.timeout(5_000))
        if (page) positions.set(server, String(page.next))
        return page?.text.match(/.*\n/g)?.map((line) => `${line.slice(0, -2)},"router":"${server}"}\n`) ?? []
      } catch (error) {
        problems[server] = errorText(error)
        return []
      }
    }),
  )
  // Each line starts with its time.
  return { text: pages.flat().sort().join(""), next: positions.toString(), problems }
}
