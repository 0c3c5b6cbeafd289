import { mkdir, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { readOutput } from "../../browser/run-browser.ts"
import { picturesToCompare } from "../../core/exploration/appearance.ts"
import { type Comparison, compareRuns, screenshotsFor, stepsToOmit } from "../../core/exploration/compare.ts"
import {
  addedSteps,
  asRecording,
  stepsToRepeat,
  withoutInspection,
} from "../../core/exploration/repetition.ts"
import { reportOf } from "../../core/exploration/report.ts"
import type { Rect } from "../../core/exploration/screen.ts"
import type { ExplorationReport, ExplorationSpec } from "../../core/model/exploration.ts"
import type { ExplorerOptions } from "../../ports/explorer.ts"
import { unlessStandInsFailed } from "./blame.ts"
import { changedAreas, markedExcerpt, readPicture } from "./pictures.ts"
import { Recordings } from "./recordings.ts"
import { ReleaseBrowser, type ReleaseBrowserOptions } from "./release-browser.ts"
import { runBoth } from "./run-both.ts"

type ReadImage = () => Promise<Buffer | undefined>

const maxScreenshotBytes = 400_000
const maxScreenshotsBytes = 8_000_000

/**
 * Takes the same steps on two releases, and reports what differs. A difference must show in two runs of each release,
 * and a finding in three. Throws with the reason if the releases cannot be explored.
 */
export const explore = (
  spec: ExplorationSpec,
  options: ReleaseBrowserOptions & ExplorerOptions,
): Promise<ExplorationReport> => unlessStandInsFailed(spec, exploreBoth(spec, options))

async function exploreBoth(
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
    await recordings?.save(baseline, recording, before.workspace, baseline)
  }
  // A migration trial runs one release twice, and asks only whether it still works.
  const plan = candidate.migratedBy
    ? { ...recording.plan, steps: recording.plan.steps.map(withoutInspection) }
    : recording.plan
  report(`Repeating its ${plan.steps.length} steps on the new release`)
  const replay = await after.replay(candidate, {
    ...{ plan, omitted: [], screenshots: {}, searches: [] },
    ...{ fillsSpareSteps: true, isPatient: false },
  })
  const { run: first, steps } = replay
  const successor = !candidate.migratedBy && asRecording(recording, replay)
  if (successor) await recordings?.save(candidate, successor, after.workspace, baseline)
  const runs = { steps, baselines: [recording.run], candidates: [first] }
  const omitted = stepsToOmit(recording, first)
  // After an omitted step, nothing has been compared with the same data yet.
  const uncompared = [...addedSteps(recording, steps), ...[...steps.keys()].slice(omitted[0] ?? steps.length)]
  const folders = [before.workspace, after.workspace, ...(recordings ? [recordings.folderOf(baseline)] : [])]
  const areas = new Map<string, readonly Rect[]>()
  const compare = async (): Promise<Comparison> => {
    const earlier = new Map(areas)
    areas.clear()
    for (const one of picturesToCompare(runs))
      areas.set(one.key, earlier.get(one.key)?.length === 0 ? [] : await changedAreas(folders, one))
    return compareRuns(runs, areas)
  }
  let comparison = await compare()
  for (const isPatient of [false, true]) {
    const { failures, differences } = comparison
    const unseen = isPatient ? [] : uncompared.filter((step) => step < comparison.end || omitted.length > 0)
    if (failures.length + unseen.length + (isPatient ? 0 : differences.length) === 0) break
    report(
      isPatient
        ? "Confirming the findings, with more time for each page"
        : "Running both again, to see which differences repeat",
    )
    const wanted = isPatient ? { ...comparison, differences: [] } : comparison
    const requestFor = (side: "before" | "after") => ({
      ...{
        plan: { ...plan, steps: stepsToRepeat(steps, wanted, unseen) },
        isPatient,
        fillsSpareSteps: false,
      },
      omitted: side === "before" ? omitted : [],
      searches: side === "after" && isPatient ? failures.flatMap(({ search }) => search ?? []) : [],
      screenshots: {
        ...Object.fromEntries(addedSteps(recording, steps).map((step) => [step, []])),
        ...screenshotsFor(wanted, side),
      },
    })
    const [old, own] = await runBoth(
      () => before.replay(baseline, requestFor("before")),
      () => after.replay(candidate, requestFor("after")),
    )
    runs.baselines.push(old.run)
    runs.candidates.push(own.run)
    comparison = isPatient ? compareRuns(runs, areas) : await compare()
  }
  const images = new Map<string, ReadImage>()
  const result = reportOf(recording, runs, comparison, (side, step, marked) => {
    const name = marked ? `${images.size}-${side}.png` : `${step}-${side}.jpg`
    images.set(name, async () => {
      if (!marked)
        return readOutput(join({ before, after }[side].workspace, `${step}.jpg`), maxScreenshotBytes)
      const { screen, marks } = marked[side]
      return markedExcerpt(
        await readPicture(folders, screen.picture),
        marks,
        marks[0] ?? marked.after.marks[0],
      )
    })
    return name
  })
  return withScreenshots(result, await keepScreenshots(images, options.screenshotsIn))
}

/** Returns the names of those that fit within the limits. */
async function keepScreenshots(
  images: ReadonlyMap<string, ReadImage>,
  folder: string,
): Promise<ReadonlySet<string>> {
  await mkdir(folder, { recursive: true })
  const kept = new Set<string>()
  let bytes = 0
  for (const [name, read] of images) {
    const image = await read().catch(() => undefined)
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
