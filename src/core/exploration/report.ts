import type { DifferenceGroup, ExplorationFinding, ExplorationReport, Scene } from "../model/exploration.ts"
import { type Comparison, maxFindings, stepsToOmit } from "./compare.ts"
import type { StepDifferences } from "./differences.ts"
import { type Failure, pageBefore, quoted, wasDone } from "./failure.ts"
import { stepsToReproduce } from "./reproduction.ts"
import type { Recording, Run } from "./run.ts"
import type { MarkedScreens, Screen } from "./screen.ts"
import type { Runs } from "./sides.ts"

const [maxGroups, maxChanges, maxRequests, maxLeftOut] = [30, 12, 1_000, 200]

/** Names the image of one release: the screenshot of a step, or else a marked picture. */
export type NameImage = (side: "before" | "after", step: number, marked: MarkedScreens | undefined) => string

export function reportOf(
  recording: Recording,
  { steps, baselines, candidates }: Runs,
  { failures, differences, end }: Comparison,
  nameImage: NameImage,
): ExplorationReport {
  const { signIn, submittedForms } = recording
  const [candidate = recording.run] = candidates
  const run: Run = {
    ...recording.run,
    // Only a later run has taken the spare steps.
    observations: recording.run.observations.map((one, step) =>
      one.outcome === "omitted" ? (baselines[1]?.observations[step] ?? one) : one,
    ),
  }
  const pageAt = (step: number): string => {
    const isInput = ["press", "submit"].includes(steps[step]?.action.kind ?? "")
    const { page = "" } = (isInput ? pageBefore(steps, run, step) : run.observations[step]) ?? {}
    return page.startsWith("/") ? page : "/"
  }
  const pageOf = ({ step, marked }: Failure): string =>
    (marked && run.observations[step]?.page) || pageAt(step)
  const sceneOf = (
    shownAt: number,
    cause: number,
    page: string,
    marked: MarkedScreens | undefined,
  ): Scene => ({
    page,
    steps: [
      ...stepsToReproduce(steps, run, shownAt, cause),
      ...(marked ? stepsToScreen(marked.before.screen) : []),
    ],
    before: nameImage("before", shownAt, marked),
    after: nameImage("after", shownAt, marked),
    ...(marked?.before.screen.device === "phone" && { isPhone: true }),
  })
  const byEntry = Map.groupBy(failures, (failure) => `explore ${failure.rule} ${pageOf(failure)}`)
  const findings = [...byEntry].slice(0, maxFindings).flatMap(([entry, [failure, ...others]]) => {
    if (!failure) return []
    const { rule, step, shownAt, marked } = failure
    const more = others.length > 0 ? ` (and ${others.length} more of this kind)` : ""
    return [
      {
        rule,
        entry,
        because: `on ${pageOf(failure)}, ${failure.because}${more}`,
        ...sceneOf(shownAt, step, pageOf(failure), marked),
      },
    ]
  })
  const groupOf = ({ step, changes, otherSteps, marked }: StepDifferences): DifferenceGroup => {
    const [page = "", ...otherPages] = new Set(
      [step, ...otherSteps].map((at) => run.observations[at]?.page ?? ""),
    )
    return {
      ...sceneOf(step, step, page, marked),
      changes: changes.slice(0, maxChanges),
      omittedChanges: Math.max(0, changes.length - maxChanges),
      otherPages,
    }
  }
  const compared = candidate.observations.slice(0, end).filter(wasDone)
  const recorded = run.observations.filter(wasDone).length
  const refused = [
    ...recording.refusedForms,
    ...stepsToOmit(recording, candidate).filter((step) => step < end),
  ]
  const requests = compared.flatMap((one) =>
    one.requests.map(({ endpoint, path }) => `${endpoint.split(" ")[0]} ${path.split("?")[0]}`),
  )
  const pages = new Set(compared.map(({ page }) => page))
  const followed = new Set(steps.flatMap(({ action }) => (action.kind === "follow" ? action.link.key : [])))
  const untried = recording.untried.filter(({ key }) => !followed.has(key))
  const unreached = run.observations
    .filter((one) => wasDone(one) && one.page.startsWith("/"))
    .map(({ page }) => page)
  const leftOut = {
    pages: [
      ...new Set([
        ...(candidate.isOutOfTime ? unreached : []),
        ...untried.flatMap(({ kind, page }) => (kind === "link" ? page : [])),
      ]),
    ].filter((page) => !pages.has(page)),
    forms: untried.flatMap(({ kind, page, label }) => (kind === "form" ? [{ page, label }] : [])),
  }
  const isOutOfTime = [...baselines, ...candidates].some((one) => one.isOutOfTime)
  const isCutShort = isOutOfTime || leftOut.pages.length + leftOut.forms.length > 0
  return {
    summary: {
      findings: findings.map(({ rule, entry, because }): ExplorationFinding => ({ rule, entry, because })),
      differences: differences.length,
      comparedSteps: compared.length,
      skippedSteps: Math.max(0, recorded - compared.length),
      signIn,
      ...(isCutShort && {
        cutShort: {
          by: isOutOfTime ? "time" : "steps",
          pages: leftOut.pages.length,
          forms: leftOut.forms.length,
        },
      }),
    },
    leftOut: { pages: leftOut.pages.slice(0, maxLeftOut), forms: leftOut.forms.slice(0, maxLeftOut) },
    findings,
    differences: differences
      .filter(({ isMinor }) => !isMinor)
      .slice(0, maxGroups)
      .map(groupOf),
    pages: [...pages].filter((page) => page.startsWith("/")).sort(),
    submittedForms,
    refusedForms: refused.flatMap((step) => {
      const { action } = steps[step] ?? {}
      return action?.kind === "submit"
        ? [{ page: pageAt(step), fields: action.fields.map(({ label, name }) => label || name).slice(0, 8) }]
        : []
    }),
    requests: [...new Set(requests)].slice(0, maxRequests),
    blockedHosts: candidate.blockedHosts,
  }
}

function stepsToScreen({ device, width, menu }: Screen): readonly string[] {
  const opener = menu?.label ? quoted(menu.label) : "the menu"
  return [
    ...(device === "phone" ? [`Make the window ${width} pixels wide.`] : []),
    ...(menu ? [device === "phone" ? `Press ${opener}.` : `Point at ${opener}.`] : []),
  ]
}

/** The report about a release that does not start, although the previous one does. */
export function reportOfFailedStart(because: string): ExplorationReport {
  const finding = { rule: "start", entry: "explore start /", because } as const
  return {
    summary: { findings: [finding], differences: 0, comparedSteps: 0, skippedSteps: 0, signIn: "none" },
    findings: [{ ...finding, page: "/", steps: [] }],
    ...{ differences: [], pages: [], submittedForms: 0, refusedForms: [], requests: [], blockedHosts: [] },
  }
}
