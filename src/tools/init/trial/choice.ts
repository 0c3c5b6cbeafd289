import { stripVTControlCharacters } from "node:util"
import { errorText } from "../../../lib/error-text.ts"
import { safe } from "../../../lib/terminal.ts"
import { engineSockets, findEngine } from "../../../providers/containers/index.ts"
import { type Found, isImage } from "../found.ts"
import { canIsolate } from "./isolated.ts"
import { runTrial, type TrialOptions } from "./trial.ts"
import type { Result } from "./trial-state.ts"

type Guesses = readonly [Found, ...Found[]]

/** The guess to write, and the lines that say how far it is proven. */
export type Choice = { readonly found: Found; readonly verdict: readonly string[] }

const logLines = 15

const notice = `Trial run: this builds and starts the project's code in a temporary copy, without the databases named in your .env files.
To skip it, press Ctrl-C and run: immunity init --no-trial`

const cannotIsolate =
  "this machine cannot keep it from your databases, which needs Linux namespaces, unshare, mount and ip. If the project names no real database, delete the file and run `immunity init --trial-network`"

/** A Dockerfile may be meant for development, so without a trial it is the last choice. */
export const chooseWithoutTrial = (guesses: Guesses): Choice => ({
  found: guesses.find((guess) => !isImage(guess) && !guess.isConjecture) ?? guesses[0],
  verdict: [],
})

/** `fallback` is written if only conjectures were tried, and all of them failed. */
export async function chooseByTrial(
  guesses: Guesses,
  fallback: Found,
  options: Omit<TrialOptions, "engine" | "report">,
): Promise<Choice> {
  const report = (progress: string): void => void process.stderr.write(`${safe(progress)}\n`)
  const engine = guesses.some(isImage) ? await engineSocket() : undefined
  const mayRunProcesses = !options.isOffline || canIsolate()
  const [first, ...others] = guesses.filter((guess) =>
    isImage(guess) ? engine !== undefined : mayRunProcesses,
  )
  const untried = (because: string): Choice => ({
    ...chooseWithoutTrial(guesses),
    verdict: [`It was not tried, because ${because}.`],
  })
  if (!first) return untried(guesses.every(isImage) ? "no Docker or Podman socket was found" : cannotIsolate)
  if (engine === undefined && guesses.some(isImage))
    report("The Dockerfile is not used, because no Docker or Podman socket was found.")
  report(notice)
  let result: Result
  try {
    result = await runTrial([first, ...others], { ...options, engine, report })
  } catch (error) {
    return untried(`the trial run failed on this machine: ${errorText(error)}`)
  }
  const isWrong = result.kind === "stopped" && !result.isPlausible && result.found.isConjecture
  const found = isWrong ? (guesses.find(isImage) ?? fallback) : { ...result.found, doubts: [] }
  return { found, verdict: verdictOf(result) }
}

async function engineSocket(): Promise<string | undefined> {
  try {
    return await findEngine(engineSockets(process.env))
  } catch {
    return undefined
  }
}

function verdictOf(result: Result): readonly string[] {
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
  const { found, site } = result
  const [page] = site?.pages ?? []
  const condition = found.variables?.length ? ` once you have set ${found.variables.join(", ")}` : ""
  const evidence = page
    ? `${isImage(found) ? "the image started" : `${site?.health?.path} passed the health check`}, and ${page.path} returned HTTP ${page.status}`
    : "it kept running"
  return [`This file works${condition}: ${evidence}.`]
}
