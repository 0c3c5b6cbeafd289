import { setTimeout as sleep } from "node:timers/promises"
import type { AppView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print, safe } from "../../lib/terminal.ts"
import {
  type AnalyzeOptions,
  type ProtectOptions,
  selectorsOf,
  settingsOf,
} from "../../tools/analyze/options.ts"
import { note, reportProgress, reportResult } from "../../tools/analyze/report.ts"
import { send } from "../remote/declared.ts"
import { client } from "../remote/target.ts"

const pollMs = 1_000
const maxOutageMs = 300_000
/** Longer than the timeout of the rollback hook. */
const maxHookWaitMs = 70_000

export async function protect(app: string, options: ProtectOptions): Promise<void> {
  const done = await send(options, "protect", { ...options, app, settings: settingsOf(options) })
  print(options, done, () =>
    line(
      `Saved ${app} in ${options.mode} mode. In your pipeline, run: immunity analyze --app ${app} --release VERSION --canary NEW --baseline OLD`,
    ),
  )
}

/** Starts or joins an analysis, and waits for its result and the first response of the rollback hook. */
export async function analyzeOnServer(app: string, options: AnalyzeOptions): Promise<void> {
  if (!options.release)
    throw new Stop(exit.usage, "--app requires the name of the new version; add --release VERSION")
  const { version } = await send<{ readonly version: number }>(options, "start-analysis", {
    ...options,
    ...selectorsOf(options),
  })
  let [shown, runningAt] = [0, Date.now()]
  let number: number | undefined
  for (; ; await sleep(pollMs)) {
    const { external, todo, version: seen } = await readApp(app, options)
    // Another control plane may not have read the new analysis yet.
    if (seen < version) continue
    number ??= external?.analyses.find(({ release }) => release === options.release)?.number
    const analysis = external?.analyses.find((one) => one.number === number)
    if (!analysis) throw new Stop(exit.refused, `the analysis no longer exists; see: immunity status ${app}`)
    const { outcome, rollback, intervals } = analysis
    if (intervals > shown) reportProgress(analysis, analysis.totalIntervals)
    shown = intervals
    if (!outcome) runningAt = Date.now()
    if (
      !outcome ||
      (rollback?.state === "calling" && rollback.attempts === 0 && Date.now() - runningAt < maxHookWaitMs)
    )
      continue
    reportResult(options, { ...analysis, outcome })
    if (external?.mode === "dry-run") {
      note("Dry run: the result is recorded, and the exit code is 0.")
      process.exitCode = exit.ok
    } else if (outcome === "fail") note(safe(todo))
    return
  }
}

/** Waits out a restart of the server. */
async function readApp(app: string, options: AnalyzeOptions): Promise<AppView> {
  const deadline = Date.now() + maxOutageMs
  for (let attempt = 0; ; attempt++) {
    try {
      return await client(options).get<AppView>(`/v1/apps/${app}`)
    } catch (error) {
      if ((error instanceof Stop && error.code !== exit.broken) || Date.now() > deadline) throw error
      if (attempt === 0) note("The server is unavailable; retrying for up to 5m.")
      await sleep(pollMs)
    }
  }
}
