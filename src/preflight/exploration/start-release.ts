import { setTimeout } from "node:timers/promises"
import { request } from "undici"
import { logPath } from "../../agent/job-records.ts"
import { failingLine } from "../../agent/log-file.ts"
import type { ExploredRelease } from "../../core/model/exploration.ts"
import type { Compute, RunningInstance } from "../../ports/compute.ts"

type Options = { readonly dir: string; readonly url: string; readonly signal: AbortSignal }

const pollMs = 100
const timeoutMs = 180_000
/** An application may answer with an error until its database is ready. */
const warmUpMs = 20_000

/**
 * Prepares the data of a release and starts one instance, or throws with the reason. The result's `url` has HTTPS if
 * the application insists on it.
 */
export async function startRelease(
  compute: Compute,
  release: ExploredRelease & { readonly name: string },
  { dir, url, signal }: Options,
): Promise<{ readonly address: string; readonly url: string }> {
  const { name, run } = release
  // Both releases get the same names, which a page may show.
  const launch = (id: string, { digest, run }: ExploredRelease, start: string, task?: true): Promise<void> =>
    compute.start(
      {
        id,
        server: "local",
        region: "explore",
        release: "0".repeat(40),
        digest,
        run: { ...run, start },
        task,
      },
      { app: "explore", epoch: 1, generation: 1 },
      signal,
    )
  const failure = async (id: string, problem: string): Promise<Error> =>
    new Error(`${problem} in the throwaway environment: ${await failingLine(logPath(dir, id))}`)
  const poll = async <T>(
    id: string,
    check: (instance: RunningInstance) => Promise<T | undefined>,
  ): Promise<T | undefined> => {
    for (const deadline = performance.now() + timeoutMs; performance.now() < deadline; ) {
      await setTimeout(pollMs, undefined, { signal })
      const instance = (await compute.list(signal)).find((one) => one.id === id)
      const result = instance && (await check(instance))
      if (result !== undefined) return result
    }
    return undefined
  }
  for (const [id, owner, commands] of [
    ["prepare", release, `the release or seed command of ${name}`],
    ["migrate", release.migratedBy, "the new release command"],
  ] as const) {
    if (!owner?.prepare.length) continue
    await launch(id, owner, owner.prepare.map((command) => `(\n${command}\n)`).join(" && "), true)
    const exit = await poll(id, async (task) => task.exit)
    if (exit?.code !== 0) throw await failure(id, `${commands} ${exit ? "failed" : "did not finish"}`)
  }
  await launch("web", release, run.start)
  let respondedAt: number | undefined
  const address = await poll("web", async ({ state, address = "" }) => {
    if (state === "ended") throw await failure("web", `${name} exited`)
    const { status } = await get(address, run.health.path, url)
    if (status > 0) respondedAt ??= performance.now()
    if (respondedAt === undefined) return undefined
    if (status > 0 && status < 500) return address
    if (performance.now() - respondedAt < warmUpMs) return undefined
    throw await failure("web", `${name} answers its health check with ${status}`)
  })
  if (address === undefined) throw await failure("web", `${name} did not respond`)
  const secure = `https://${new URL(url).hostname}`
  const { location } = await get(address, "/", url)
  return { address, url: url.startsWith("http:") && location.startsWith(secure) ? secure : url }
}

async function get(
  address: string,
  path: string,
  url: string,
): Promise<{ status: number; location: string }> {
  const { host, protocol } = new URL(url)
  try {
    const { statusCode, headers, body } = await request(`http://${address}${path}`, {
      headers: { host, "x-forwarded-proto": protocol.slice(0, -1) },
      signal: AbortSignal.timeout(30_000),
      reset: true,
    })
    await body.dump()
    return { status: statusCode, location: String(headers.location) }
  } catch {
    return { status: 0, location: "" }
  }
}
