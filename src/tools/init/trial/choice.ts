import { stripVTControlCharacters } from "node:util"
import { engineSocket } from "../../../installation/local-providers.ts"
import { errorText } from "../../../lib/error-text.ts"
import { safe } from "../../../lib/terminal.ts"
import { findNamespaces } from "../../../preflight/throwaway/namespaces.ts"
import { services } from "../../../services/engines.ts"
import { type Guess, isImage, missingStart } from "../guess.ts"
import { externalUses } from "../variables/declarations.ts"
import { isUsed } from "./connections.ts"
import { isBroken } from "./run-report.ts"
import { runTrial, type TrialOptions } from "./trial.ts"
import type { Result } from "./trial-state.ts"

type Guesses = readonly [Guess, ...Guess[]]

/** The guess to write, and the lines that say how far it is proven. */
export type Choice = { readonly found: Guess; readonly verdict: readonly string[]; readonly works?: boolean }

const logLines = 15

const notice = `Trial run: this builds and starts the project's code in a temporary copy, with disposable databases instead of yours.
To skip it, press Ctrl-C and run: immunity init --no-trial`

const notTried = (because: string): string =>
  `It was not tried, because ${because}. To try again, delete the file and run immunity init.`

const withoutIsolation =
  "If the project names no real database, --trial-network runs the trial without isolation"

/** A Dockerfile may be meant for development, so without a trial it is the last choice. */
export const chooseWithoutTrial = (guesses: Guesses): Choice => ({
  found: guesses.find((guess) => !isImage(guess) && !guess.isConjecture) ?? guesses[0],
  verdict: [],
})

/** `fallback` is written if only conjectures were tried, and all of them failed. */
export async function chooseByTrial(
  guesses: Guesses,
  fallback: Guess,
  options: Omit<TrialOptions, "engine" | "report">,
): Promise<Choice> {
  const report = (progress: string): void => void process.stderr.write(`${safe(progress)}\n`)
  const engine = await engineSocket()
  const namespaces = options.isIsolated ? findNamespaces() : {}
  const missing = "missing" in namespaces ? `${namespaces.missing}. ${withoutIsolation}` : undefined
  const [first, ...others] = guesses.filter((guess) =>
    isImage(guess) ? engine !== undefined : missing === undefined,
  )
  const untried = (because: string): Choice => ({
    ...chooseWithoutTrial(guesses),
    verdict: [notTried(because)],
  })
  if (!first)
    return untried((guesses.every(isImage) ? undefined : missing) ?? "no Docker or Podman socket was found")
  if (engine === undefined && guesses.some(isImage))
    report("The Dockerfile is not used, because no Docker or Podman socket was found.")
  report(notice)
  let result: Result
  try {
    result = await runTrial([first, ...others], { ...options, engine, report })
  } catch (error) {
    return untried(`the trial run failed on this machine: ${errorText(error)}`)
  }
  if (result.kind === "untried") return { found: result.found, verdict: verdictOf(result) }
  if (result.kind === "works" || result.isPlausible || !result.found.isConjecture)
    return {
      found: { ...result.found, doubts: [] },
      verdict: verdictOf(result),
      works: result.kind === "works",
    }
  // A build that the project declares is right, although the start command is not.
  const { start, notes } = fallback
  const withoutStart =
    result.found.build === undefined ? fallback : { ...result.found, start, notes, doubts: [] }
  const problem =
    result.found.start === missingStart || result.hasBuildFailed
      ? result.problem
      : `no file names the start command, and the guess "${result.found.start}" failed`
  return { found: guesses.find(isImage) ?? withoutStart, verdict: verdictOf({ ...result, problem }) }
}

function verdictOf(result: Result): readonly string[] {
  if (result.kind === "untried") return [notTried(result.because)]
  if (result.kind === "stopped") {
    const log = stripVTControlCharacters(result.log)
      .replaceAll("\t", "  ")
      .split(/[\r\n]+/)
      .filter((line) => line.trim() !== "")
    return [
      ...(log.length > 0 ? ["The log of the trial run ends as follows:"] : []),
      ...log.slice(-logLines).map((line) => `  | ${line.slice(0, 300)}`),
      `This file does not work yet: ${result.problem.replace(/\.$/, "")}`,
    ]
  }
  const { found, site, connections } = result
  const { services: uses = [] } = found
  const titles = (isCalled: boolean): string =>
    uses
      .flatMap((use) => (isUsed(use, connections) === isCalled ? services[use.name].title : []))
      .join(" and ")
  const [page] = site?.pages ?? []
  const others = site?.otherPages.filter((one) => !isBroken(one)).length ?? 0
  const evidence = [
    titles(true) && `it used a disposable ${titles(true)}`,
    page
      ? isImage(found)
        ? "the image started"
        : `${site?.health?.path} passed the health check`
      : "it kept running",
    page && `${page.path} returned HTTP ${page.status}`,
    others > 0 && `${others} other ${others === 1 ? "page" : "pages"} loaded`,
  ].filter((part) => typeof part === "string" && part !== "")
  const condition =
    externalUses(found).length > 0 || found.variables?.length
      ? " once you have provided what is listed below"
      : ""
  return [
    `This file works${condition}: ${new Intl.ListFormat("en").format(evidence.map(String))}.`,
    ...(titles(false)
      ? [`It did not connect to ${titles(false)} in the trial, so those variables were not checked.`]
      : []),
    ...(result.exploration === undefined ? [] : [result.exploration]),
  ]
}
