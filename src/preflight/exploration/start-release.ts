import { join } from "node:path"
import { logPath } from "../../agent/jobs/job-records.ts"
import { failingLine } from "../../agent/logs/log-file.ts"
import type { ExploredRelease } from "../../core/model/exploration.ts"
import { setGeneratedBridges } from "../../data/set-bridges.ts"
import type { DeclaredService } from "../throwaway/declared-services.ts"
import { get } from "../throwaway/runner/get.ts"
import { type Launch, Runner } from "../throwaway/runner/runner.ts"
import type { Throwaway } from "../throwaway/throwaway.ts"

type Options = { readonly dir: string; readonly url: string; readonly signal: AbortSignal }

/** The release itself has failed, and not its environment or the browser. */
export class StartFailure extends Error {
  readonly release: ExploredRelease

  constructor(release: ExploredRelease, message: string) {
    super(message)
    this.release = release
  }
}

const prepareTimeoutMs = 180_000

/**
 * Prepares the data of a release and starts one instance, or throws with the reason. The result's `url` has HTTPS if
 * the application insists on it.
 */
export async function startRelease(
  throwaway: Throwaway,
  release: ExploredRelease & { readonly name: string },
  { dir, url, signal }: Options,
): Promise<{ readonly address: string; readonly url: string }> {
  const [{ name, run }, { compute, variablesOf }] = [release, throwaway]
  // Both releases get the same names, which a page may show.
  const runner = new Runner(compute, { dir, app: "explore", signal })
  const own = { ...run.env, ...variablesOf(run.services) }
  // Another release must migrate the data that this one uses, also if only one of them declares its server.
  const connected = ({ env, services }: ExploredRelease["run"]): typeof env => ({
    ...env,
    ...Object.fromEntries(
      Object.entries(variablesOf(services)).map(([key, value]) => [key, own[key] ?? value]),
    ),
    ...variablesOf(run.services),
  })
  const launchOf = (id: string, { digest, run }: ExploredRelease, start: string): Launch => ({
    id,
    region: "explore",
    digest,
    run: { ...run, start, env: connected(run) },
  })
  const failure = async (id: string, problem: string): Promise<Error> =>
    new StartFailure(
      release,
      `${problem} in the throwaway environment: ${await failingLine(logPath(dir, id))}`,
    )
  for (const [id, owner, commands] of [
    ["prepare", release, `the release or seed command of ${name}`],
    ["migrate", release.migratedBy, "the new release command"],
  ] as const) {
    for (const [at, script] of owner ? scriptsOf(owner).entries() : []) {
      const task = at === 0 ? id : `${id}-${at}`
      const because = await runner.task(launchOf(task, owner ?? release, script), {
        timeout: prepareTimeoutMs,
      })
      if (because !== undefined) throw await failure(task, `${commands} ${because}`)
    }
  }
  const home = join(dir, "data", "explore", "explore")
  await setGeneratedBridges(throwaway, home, release.migratedBy?.bridges ?? [], signal)
  const { host, hostname, protocol } = new URL(url)
  const headers = { host, "x-forwarded-proto": protocol.slice(0, -1) }
  const readiness = await runner.start(launchOf("web", release, run.start), { headers })
  if (readiness.kind === "failing")
    throw await failure("web", `${name} responds to its health check with ${readiness.status}`)
  if (readiness.kind !== "ready")
    throw await failure("web", `${name} ${readiness.kind === "exited" ? "exited" : "did not respond"}`)
  const { address = "" } = await runner.describe("web")
  const secure = `https://${hostname}`
  const { location } = (await get(address, "/", headers)).headers
  return { address, url: protocol === "http:" && String(location).startsWith(secure) ? secure : url }
}

/** The commands of a group are separate tasks, because an empty one starts the group, and its image may have no shell. */
const scriptsOf = ({ prepare, run }: ExploredRelease): readonly string[] =>
  run.compose || prepare.length === 0 ? prepare : [prepare.map((command) => `(\n${command}\n)`).join(" && ")]

/** The declared services that `startRelease` needs. `artifactsIn`: the folder that has both releases. */
export function servicesOf(release: ExploredRelease, artifactsIn: string): readonly DeclaredService[] {
  const [own = [], others = []] = [release, release.migratedBy].map((one) =>
    one?.run.services?.map((service) => ({
      ...service,
      release: { digest: one.digest, artifactsIn, env: one.run.env },
    })),
  )
  return [...own, ...others.filter((other) => !own.some(({ name }) => name === other.name))]
}
