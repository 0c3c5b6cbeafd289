import type { AppView, RegionView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { consent } from "../consent.ts"
import { processSummary } from "../print.ts"
import { commands } from "./command-table.ts"
import { send } from "./declared.ts"
import { type ActionOptions, timeoutOf, until } from "./follow.ts"
import { client } from "./target.ts"

/** A slow start times out and succeeds when it is retried, so only a lasting timeout fails the command. */
const startProblemGraceMs = 60_000

export async function scale(
  app: string,
  words: readonly string[],
  options: ActionOptions & { readonly region?: string },
): Promise<void> {
  const limit = timeoutOf(options.timeout)
  const sizes = parseSizes(words)
  const { region, reason } = options
  await consent(
    options,
    `scale ${app} to ${words.join(" ")} in ${region ?? "production"}`,
    commands.scale.consequences?.({}) ?? [],
  )
  const done = await send(options, "scale", { app, region, reason, sizes: Object.fromEntries(sizes) })
  if (options.detach) return print(options, done, () => line("accepted"))
  let regions: readonly RegionView[] = []
  let schedules: AppView["schedules"]
  let failingSince: number | undefined
  process.exitCode = exit.running
  await until(limit, `scaling ${app}`, async () => {
    const view = await client(options).get<AppView>(`/v1/apps/${app}`)
    schedules = view.schedules
    const hasProduction = view.regions.some(({ production }) => production)
    regions = view.regions.filter(({ name, production }) =>
      region === undefined ? production === hasProduction : name === region,
    )
    const isReady = regions.every(({ processes = [] }) =>
      processes.every(({ name, ready, size }) => !sizes.has(name) || ready >= size),
    )
    const problems = view.problems.filter(isStartFailure)
    const now = performance.now()
    failingSince = problems.length === 0 ? undefined : (failingSince ?? now)
    const obstacle =
      fatalStartProblem(problems, now - (failingSince ?? now)) ??
      regions.find(({ crashLoop }) => crashLoop)?.crashLoop
    if (!isReady && obstacle)
      throw new Stop(
        exit.badEnd,
        `the new size is saved and is being retried, but not all instances start: ${obstacle}`,
      )
    if (isReady) process.exitCode = exit.ok
    return isReady
  })
  print(options, regions, () => {
    for (const scaled of regions) line(`${scaled.name}: ${processSummary(scaled)}`)
    for (const schedule of schedules ?? [])
      if (sizes.has(schedule.name)) line(`${schedule.region}: ${schedule.sentence}`)
  })
}

/** Servers of released versions send no kind. */
const isStartFailure = ({ kind, part }: AppView["problems"][number]): boolean =>
  kind === undefined ? part.startsWith("start ") : kind === "start-failed"

export const fatalStartProblem = (problems: AppView["problems"], failingForMs: number): string | undefined =>
  problems.find(({ code }) => code !== "timeout" || failingForMs >= startProblemGraceMs)?.problem

/** A bare number is the size of `web`. */
function parseSizes(words: readonly string[]): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>()
  for (const word of words) {
    const [, type = "web", size] = /^(?:([A-Za-z][\w-]{0,29})=)?(\d{1,9})$/.exec(word) ?? []
    if (size === undefined)
      throw new Stop(
        exit.usage,
        `sizes: "${word}" is invalid; write a process type and a whole number, such as web=3`,
      )
    if (sizes.has(type)) throw new Stop(exit.usage, `sizes: ${type} is given twice; keep one`)
    sizes.set(type, Number(size))
  }
  return sizes
}
