import { existsSync } from "node:fs"
import { mkdir, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { readOutput } from "../../browser/run-browser.ts"
import { compareRuns, reportOf, screenshotsFor, stepsToOmit } from "../../core/exploration/compare.ts"
import type { ExplorationReport, ExplorationSpec } from "../../core/model/exploration.ts"
import type { ExplorerOptions } from "../../ports/explorer.ts"
import { Recordings } from "./recordings.ts"
import { ReleaseBrowser, type ReleaseBrowserOptions } from "./release-browser.ts"

const maxScreenshotBytes = 400_000
const maxScreenshotsBytes = 8_000_000

/**
 * Takes the same steps on two releases, and reports what differs. A difference must show in two runs of each release,
 * and a finding in three. Throws with the reason if the releases cannot be explored.
 */
export async function explore(
  spec: ExplorationSpec,
  options: ReleaseBrowserOptions & ExplorerOptions,
): Promise<ExplorationReport> {
  const browser = findBrowser()
  if ("problem" in browser) throw new Error(`${browser.problem}; ${installBrowser}`)
  const { report, recordingsIn } = options
  const baseline = { ...spec.baseline, name: "the previous release" }
  const candidate = { ...spec.candidate, name: spec.candidate.migratedBy ? baseline.name : "the new release" }
  await using before = new ReleaseBrowser(spec.settings, options)
  await using after = new ReleaseBrowser(spec.settings, options)
  const recordings = recordingsIn === undefined ? undefined : new Recordings(recordingsIn, spec.settings)

  let recording = await recordings?.of(baseline)
  if (!recording) {
    report("Exploring the previous release")
    recording = await before.record(baseline)
    await recordings?.save(baseline, recording, baseline)
  }
  const { plan } = recording
  const recordCandidate = async (): Promise<void> => {
    if (recordings && !(await recordings.of(candidate)))
      await recordings.save(candidate, await before.record(candidate), baseline)
  }
  report(`Repeating its ${plan.steps.length} steps on the new release`)
  const [first] = await both(
    after.replay(candidate, { plan, omitted: [], screenshots: {}, isPatient: false }),
    // The next exploration can make up for it.
    recordCandidate().catch(() => undefined),
  )
  const runs = { steps: plan.steps, baselines: [recording.run], candidates: [first] }
  const omitted = stepsToOmit(recording, first)
  let comparison = compareRuns(runs)
  for (const isPatient of [false, true]) {
    const { failures, differences } = comparison
    if (failures.length + (isPatient ? 0 : differences.length + omitted.length) === 0) break
    report(
      isPatient
        ? "Confirming the findings, with more time for each page"
        : "Running both again, to see which differences repeat",
    )
    const wanted = isPatient ? { ...comparison, differences: [] } : comparison
    const last = Math.max(
      0,
      ...failures.flatMap(({ step, shownAt }) => [step, shownAt]),
      ...wanted.differences.map(({ step }) => step),
    )
    // After an omitted step, nothing has been compared with the same data yet.
    const steps = omitted.length > 0 && !isPatient ? plan.steps : plan.steps.slice(0, last + 1)
    const request = { plan: { ...plan, steps }, isPatient }
    const [old, own] = await both(
      before.replay(baseline, { ...request, omitted, screenshots: screenshotsFor(wanted, "before") }),
      after.replay(candidate, { ...request, omitted: [], screenshots: screenshotsFor(wanted, "after") }),
    )
    runs.baselines.push(old)
    runs.candidates.push(own)
    comparison = compareRuns(runs)
  }
  const sources = new Map<string, string>()
  const result = reportOf(recording, first, comparison, (side, step) => {
    const source = join({ before, after }[side].workspace, `${step}.jpg`)
    if (!existsSync(source)) return undefined
    sources.set(`${step}-${side}.jpg`, source)
    return `${step}-${side}.jpg`
  })
  return withScreenshots(result, await keepScreenshots(sources, options.screenshotsIn))
}

/** Unlike `Promise.all`, it waits for both, so that no environment outlives its folder. */
async function both<A, B>(a: Promise<A>, b: Promise<B>): Promise<readonly [A, B]> {
  await Promise.allSettled([a, b])
  return [await a, await b]
}

/** Returns the names of those that fit within the limits. */
async function keepScreenshots(
  sources: ReadonlyMap<string, string>,
  folder: string,
): Promise<ReadonlySet<string>> {
  await mkdir(folder, { recursive: true })
  const kept = new Set<string>()
  let bytes = 0
  for (const [name, source] of sources) {
    const image = await readOutput(source, maxScreenshotBytes).catch(() => undefined)
    bytes += image?.length ?? 0
    if (!image || bytes > maxScreenshotsBytes) continue
    await writeFile(join(folder, name), image)
    kept.add(name)
  }
  return kept
}

function withScreenshots(report: ExplorationReport, kept: ReadonlySet<string>): ExplorationReport {
  const only = <Scene extends { readonly before?: string | undefined; readonly after?: string | undefined }>(
    scene: Scene,
  ): Scene =>
    kept.has(scene.before ?? "") && kept.has(scene.after ?? "")
      ? scene
      : { ...scene, before: undefined, after: undefined }
  return { ...report, findings: report.findings.map(only), differences: report.differences.map(only) }
}
