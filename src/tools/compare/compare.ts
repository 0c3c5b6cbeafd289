import { accessSync, constants, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { comparisonReport } from "../../../web/comparison-report.tsx"
import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { describeExploration } from "../../core/exploration/describe.ts"
import { reportOfFailedStart } from "../../core/exploration/report.ts"
import { type Built, explorationSpec } from "../../core/exploration/spec.ts"
import { type ExplorationReport, explorationRules } from "../../core/model/exploration.ts"
import { memoryNeeded } from "../../core/model/job-memory.ts"
import type { ExplorePolicy, Policy } from "../../core/model/policy.ts"
import { engineSocket } from "../../installation/local-providers.ts"
import { dataDir } from "../../lib/data-folder.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { lackOfMemory } from "../../lib/free-memory.ts"
import { line, print, safe } from "../../lib/terminal.ts"
import { imageTypeOf } from "../../ports/explorer.ts"
import { explore } from "../../preflight/exploration/explore.ts"
import { StartFailure } from "../../preflight/exploration/start-release.ts"
import { unreachableVariables } from "../../preflight/throwaway/declared-services.ts"
import { throwawayFolder } from "../../preflight/throwaway/folder.ts"
import { Builds } from "../../preflight/throwaway/runner/builds.ts"
import { buildHost, serviceHost } from "../../preflight/throwaway/stand-ins.ts"
import { archive, type Commit, checkoutOf, commitNamed } from "./commits.ts"
import { policiesOf } from "./policies.ts"

export type CompareOptions = { readonly config?: string; readonly report: string; readonly json?: boolean }

const [printedGroups, printedChanges, logLines] = [5, 3, 15]

/** Builds two commits, explores them, and writes the report. */
export async function compare(baseName: string, headName: string, options: CompareOptions): Promise<void> {
  const [base, head] = [commitNamed(baseName), commitNamed(headName)]
  checkReportFile(options.report)
  const browser = findBrowser()
  if ("problem" in browser)
    throw new Stop(exit.undecided, `nothing was compared: ${browser.problem}; ${installBrowser}`)
  const lack = lackOfMemory(memoryNeeded("exploration"))
  if (lack !== undefined)
    throw new Stop(exit.undecided, `nothing was compared: ${lack}; use a larger machine`)
  const policies = await policiesOf(base, head, options.config)
  const startedAt = performance.now()
  const progress = (text: string): void =>
    void process.stderr.write(
      `${`${Math.round((performance.now() - startedAt) / 1_000)}s`.padStart(5)}  ${safe(text)}\n`,
    )
  await using temporary = throwawayFolder()
  const place = { dir: temporary.dir, engine: await engineSocket(), explore: policies.explore, progress }
  const baseline = await build(base, policies.base, place)
  const candidate = head.id === base.id ? baseline : await build(head, policies.head, place)
  const screenshotsIn = join(temporary.dir, "screenshots")
  const spec = explorationSpec(candidate, baseline, policies.explore)
  const report = await explore(spec, {
    artifactsIn: temporary.dir,
    engine: place.engine,
    hidden: [resolve(policies.head.build.root ?? "."), dataDir()],
    screenshotsIn,
    report: progress,
    signal: new AbortController().signal,
  }).catch((error: unknown) => {
    if (error instanceof StartFailure && error.release.run === spec.candidate.run && head.id !== base.id)
      return reportOfFailedStart(error.message)
    throw new Stop(
      exit.undecided,
      `nothing was compared, because ${errorText(error)}. See docs/analysis/exploration.md`,
    )
  })
  const accepted = report.findings
    .filter(({ rule }) => rule !== "start")
    .map(({ entry }) => entry)
    .filter((entry) => policies.explore.accept.includes(entry))
  const sentence = describeExploration({ kind: "explored", ...report.summary })
  const imageUrl = (name: string): string =>
    `data:${imageTypeOf(name)};base64,${readFileSync(join(screenshotsIn, name), "base64")}`
  writeFileSync(
    options.report,
    comparisonReport({ app: policies.head.app, base, head, sentence, report, accepted, imageUrl }),
  )
  progress("Done")
  print(
    options,
    { base: base.id, head: head.id, accepted, reportFile: resolve(options.report), ...report },
    () => {
      printReport(report, accepted)
      line(`${head.id.slice(0, 7)} was ${sentence}.`)
      line(`Report with steps and screenshots: ${options.report}`)
    },
  )
  if (accepted.length < report.findings.length) process.exitCode = exit.badEnd
}

/** Before the work, so that its result is not lost. */
function checkReportFile(file: string): void {
  try {
    const existing = statSync(file, { throwIfNoEntry: false })
    if (existing?.isDirectory() || file === "") throw new Error("it is a folder")
    accessSync(existing ? file : dirname(resolve(file)), constants.W_OK)
  } catch (error) {
    throw new Stop(
      exit.usage,
      `--report ${file} cannot be written (${errorText(error)}); name a file in a folder that exists`,
    )
  }
}

type Place = {
  readonly dir: string
  readonly engine: string | undefined
  readonly explore: ExplorePolicy
  readonly progress: (text: string) => void
}

async function build(
  commit: Commit,
  policy: Policy,
  { dir, engine, explore, progress }: Place,
): Promise<Built> {
  const name = commit.id.slice(0, 7)
  progress(`Building ${name} ${commit.subject}`)
  const source = join(dir, `${commit.id}.tar`)
  archive(commit.id, policy.build.root ?? ".", source)
  // A build may have the network, where the address of the disposable servers is this machine's.
  const variables = Object.entries(explore.env).map(([key, value]) => [
    key,
    value.replaceAll(serviceHost, buildHost),
  ])
  const builds = new Builds({
    dir,
    app: policy.app,
    source,
    checkout: checkoutOf(commit),
    engine,
    isIsolated: true,
  })
  const result = await builds.build(policy.build, {
    ...unreachableVariables(policy.run.services),
    ...Object.fromEntries(variables),
  })
  if (result.kind === "built") return { ...result, policy }
  const log = result.log
    .trimEnd()
    .split("\n")
    .slice(-logLines)
    .map((text) => `  | ${text.slice(0, 300)}`)
  throw new Stop(
    exit.undecided,
    [`nothing was compared, because ${name} could not be built: ${result.because}`, ...log].join("\n"),
  )
}

function printReport(
  { findings, differences, refusedForms }: ExplorationReport,
  accepted: readonly string[],
): void {
  for (const { rule, because, entry, steps } of findings) {
    const isAccepted = accepted.includes(entry)
    line(
      `${explorationRules[rule]}${isAccepted ? " (accepted)" : ""}: ${because}`,
      isAccepted ? "none" : "bad",
    )
    for (const [at, step] of steps.entries()) line(`  ${at + 1}. ${step}`)
  }
  for (const { page, changes, isPhone } of differences.slice(0, printedGroups)) {
    line(`Looks different: ${page}${isPhone ? " on a phone" : ""}`, "wait")
    for (const { before, after } of changes.slice(0, printedChanges)) {
      if (before !== "") line(`  - ${before}`)
      if (after !== "") line(`  + ${after}`)
    }
  }
  for (const { page, fields } of refusedForms)
    line(`Could not get past the form on ${page} (${fields.join(", ")})`)
}
