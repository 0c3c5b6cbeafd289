import type { Command } from "commander"
import type { AppView, InstanceView, RolloutView, TimelineEntry } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { LogCursor } from "../../lib/log-cursor.ts"
import { logText } from "./log-text.ts"
import { appName, base, type Common, client } from "./target.ts"

type Options = Common & { readonly follow?: boolean; readonly access?: boolean }
type Logged = Pick<InstanceView, "id">
type Chunk = { readonly text: string; readonly next: number; readonly ended: boolean }

const pollInterval = 500

export function addLogs(program: Command): void {
  base(
    program,
    "logs [name]",
    "Print the log of an instance, a service or a job, or all logs of an application",
  )
    .option("-f, --follow", "stream new lines, including those of new instances")
    .option("--access", "print the application's access log instead, as JSON lines")
    .action(async (name: string | undefined, options: Options) => {
      const app = name ?? appName(undefined)
      if (options.access) return printAccessLog(app, options)
      const instances = await instancesOf(app, options)
      if (!instances) return ofOne(app, options)
      const view = await client(options).get<AppView>(`/v1/apps/${encodeURIComponent(app)}`)
      const services = (view.services ?? []).flatMap(({ id, state }) =>
        id && state !== "stopped" ? { id } : [],
      )
      const ended = [...(await failedInstances(view, options)), ...(await crashedInstances(app, options))]
      await ofAll(app, services, [...instances, ...ended], options)
    })
}

/** Undefined where the user may see no application of this name, so it may be that of a log. */
const instancesOf = (app: string, options: Options): Promise<readonly InstanceView[] | undefined> =>
  client(options)
    .get<readonly InstanceView[]>(`/v1/apps/${encodeURIComponent(app)}/servers`)
    .catch((error: unknown) => {
      if (error instanceof Stop && (error.code === exit.usage || error.code === exit.forbidden))
        return undefined
      throw error
    })

/** An instance of the newest rollout that never became healthy, and is no longer listed. */
async function failedInstances(
  { app, rollouts: [newest] }: AppView,
  options: Options,
): Promise<readonly Logged[]> {
  const path = `/v1/apps/${encodeURIComponent(app)}`
  if (newest?.tone !== "bad") return []
  const { failedInstance: id } = await client(options).get<RolloutView>(`${path}/rollouts/${newest.number}`)
  return id === undefined ? [] : [{ id }]
}

const recentCrashes = { count: 3, withinMs: 24 * 3_600_000 }

/** Their replacements are listed instead of them, but only their own logs have the cause. */
async function crashedInstances(app: string, options: Options): Promise<readonly Logged[]> {
  const path = `/v1/apps/${encodeURIComponent(app)}/timeline?limit=1000`
  return (await client(options).get<readonly TimelineEntry[]>(path))
    .filter(({ type, at }) => type === "instance-crashed" && Date.now() - at < recentCrashes.withinMs)
    .flatMap(({ instance }) => (instance === undefined ? [] : { id: instance }))
    .slice(0, recentCrashes.count)
    .toReversed()
}

const read = (kind: string, name: string, from: number, options: Options): Promise<Chunk> =>
  client(options).get<Chunk>(`/v1/logs?${kind}=${encodeURIComponent(name)}&from=${from}`)

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, pollInterval))

type AccessLogPage = {
  readonly text: string
  readonly next: string
  readonly problems: Readonly<Record<string, string>>
}

/** A shorter page means that the reader has caught up; a busy log never returns an empty one. */
const fullPage = 128 * 1024

async function printAccessLog(app: string, options: Options): Promise<void> {
  const warned = new Set<string>()
  for (let from = "", shortPages = 0; options.follow || shortPages < 2; ) {
    const page = await client(options).get<AccessLogPage>(
      `/v1/apps/${encodeURIComponent(app)}/access-log?${new URLSearchParams({ from })}`,
    )
    process.stdout.write(logText(page.text))
    for (const [server, problem] of Object.entries(page.problems)) {
      if (!warned.has(server)) process.stderr.write(`Lines from ${server} are missing: ${logText(problem)}\n`)
      warned.add(server)
    }
    from = page.next
    // A single short page may be the end of one file.
    shortPages = page.text.length < fullPage ? shortPages + 1 : 0
    if (options.follow && shortPages > 0) await pause()
  }
}

async function ofOne(name: string, options: Options): Promise<void> {
  const kind = /-(build|test|hook)-|-release-r\d+-0$/.test(name) ? "job" : "instance"
  const cursor = new LogCursor()
  for (;;) {
    const chunk = await cursor.next((from) => read(kind, name, from, options))
    process.stdout.write(logText(chunk?.text ?? ""))
    if (!chunk || chunk.ended || (chunk.bytes === 0 && !options.follow)) return
    if (chunk.bytes === 0) await pause()
  }
}

const tailLines = 30

/** The end of the log that explains a failed start; empty if there is none, or its server no longer has it. */
export async function failedStartLog(view: RolloutView, options: Common): Promise<string> {
  const job = view.releaseCommand?.passed === false ? view.releaseCommand.job : undefined
  const name = job ?? view.failedInstance
  const lines = name === undefined ? [] : await tailOf(job ? "job" : "instance", name, options)
  if (lines.length === 0) return ""
  return `The log ends as follows (immunity logs ${name}):\n${lines.map((text) => `  | ${text}\n`).join("")}`
}

async function tailOf(kind: string, name: string, options: Common): Promise<readonly string[]> {
  let tail = ""
  const cursor = new LogCursor()
  for (;;) {
    const chunk = await cursor.next((from) => read(kind, name, from, options)).catch(() => undefined)
    if (!chunk?.bytes) return tail === "" ? [] : logText(tail).trimEnd().split("\n").slice(-tailLines)
    tail = (tail + chunk.text).slice(-16_384)
  }
}

/** Whole lines, each after the name of its instance. */
async function ofAll(
  app: string,
  services: readonly Logged[],
  first: readonly Logged[],
  options: Options,
): Promise<void> {
  const cursors = new Map<string, LogCursor>()
  const width = Math.max(...[...services, ...first].map(({ id }) => id.length), 0)
  const printLine = (id: string, text: string) =>
    process.stdout.write(`${id.padEnd(width)} | ${logText(text)}\n`)
  for (let instances = first; ; instances = (await instancesOf(app, options)) ?? []) {
    let moved = false
    for (const { id } of [...services, ...instances]) {
      const cursor = cursors.get(id) ?? new LogCursor()
      cursors.set(id, cursor)
      // Its log is gone with an instance that has just been removed.
      const chunk = await cursor.next((from) => read("instance", id, from, options)).catch(() => undefined)
      if (!chunk) continue
      for (const text of cursor.linesOf(chunk.text)) printLine(id, text)
      moved ||= chunk.bytes > 0
    }
    if (!moved && !options.follow) break
    if (!moved) await pause()
  }
  for (const [id, { partialLine }] of cursors) if (partialLine !== "") printLine(id, partialLine)
}
