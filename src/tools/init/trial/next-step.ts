import { causesIn, diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { explanationOf, listeningProblem } from "../../../agent/diagnosis/remedy.ts"
import { type Found, isImage } from "../found.ts"
import { javaTemporaryFolder } from "../stacks.ts"
import { afterFailure } from "./after-failure.ts"
import type { Coexistence, Observation, Outcome, Site } from "./observation.ts"
import { otherPlacements, placeWrites, singleWriterFile } from "./place-writes.ts"
import { type Context, nextVariant, retry, type Step, type Trial } from "./trial-state.ts"

/** Decides from one run whether the file works, how to correct it, or what the user must do. */
export function nextStep(trial: Trial, observation: Observation, context: Context): Step {
  const { outcome, writes, log } = observation
  const { found } = trial
  const ofReleaseCommand = writes.filter(({ by }) => by === "release-command")
  const migrated = placeWrites(found, ofReleaseCommand, context.files)
  if (`${[migrated.data ?? [], migrated.afterBuild]}` !== `${[found.data ?? [], found.afterBuild]}`)
    return retry({ ...trial, found: migrated }, "the release command writes files that must persist")
  const problem = problemOf(outcome, isImage(found))
  if (problem !== undefined) return afterFailure(trial, observation, problem, context)
  const site = outcome.kind === "running" ? outcome.site : undefined
  const checked =
    site?.health && !isImage(found)
      ? { ...found, health: site.health.path, healthHost: site.health.host ?? found.healthHost }
      : found
  const placed = placeWrites(checked, writes, context.files)
  if (site && !site.health) {
    const problem =
      "it runs, but no page passes a health check. Add a route such as /healthz that returns 200 without a sign-in, and set run.health.path to it"
    return { kind: "stopped", found: placed, problem, log, isPlausible: true }
  }
  if (trial.isConfined) return conclude(trial, placed, site, observation, context)
  const pending = otherPlacements(checked, writes, context.files)
  return retry({ found: placed, isConfined: true, tried: [], pending }, "it runs")
}

function problemOf(outcome: Outcome, isImage: boolean): string | undefined {
  switch (outcome.kind) {
    case "build-failed":
      return outcome.because
    case "release-failed":
      return `the release command ${outcome.because}`
    case "exited":
      return `it ${outcome.because}`
    case "not-listening":
      return (
        (outcome.sockets && listeningProblem(outcome.sockets, isImage)) ??
        "it runs, but does not listen on $PORT. For a worker, set run.health: none and remove listen"
      )
    default: {
      if (outcome.site?.imageProblem) return `its health check fails: ${outcome.site.imageProblem}`
      const broken = outcome.site?.pages.find(({ status }) => status >= 500 || status === 0)
      return (
        broken &&
        `${broken.path} ${broken.status === 0 ? "did not respond" : `returned HTTP ${broken.status}`}`
      )
    }
  }
}

function conclude(
  trial: Trial,
  found: Found,
  site: Site | undefined,
  { coexistence, log }: Observation,
  { app }: Context,
): Step {
  const { restartFailed, sharedFiles: [shared] = [] } = coexistence ?? {}
  if (restartFailed !== undefined) {
    const problem = `it runs once, but a new instance fails on the data that the first one left: ${diagnose(restartFailed)?.line ?? "no output"}`
    return nextVariant(
      trial,
      { kind: "stopped", found, problem, log: restartFailed, isPlausible: true },
      problem,
    )
  }
  const isJava = typeof found.start === "string" && /\bjava\b/.test(found.start)
  if (shared !== undefined && isJava && found.exports?.JAVA_TOOL_OPTIONS === undefined)
    return retry(
      { ...trial, found: { ...found, exports: { ...found.exports, ...javaTemporaryFolder } } },
      `it writes ${shared}`,
    )
  const singleton = (coexistence && singletonOf(coexistence)) ?? found.singleton
  const missing = site?.pages.slice(1).find(({ status }) => status === 404)
  const refused = causesIn(log).find(({ cause }) => cause?.kind === "read-only")
  const notes = [
    refused && `it runs, but it logged: ${explanationOf(refused, { app, isImage: isImage(found) })}`,
    shared &&
      `it writes ${shared} instead of using $TMPDIR, which counts as drift, so drift is only reported`,
    singleton &&
      `one instance runs at a time, because ${singleton.because}. Requests wait during a restart, and releases are not compared side by side`,
    site?.redirectsToHttps &&
      "it redirects to HTTPS; give the production region a host, so that it gets a certificate",
    site?.listensEverywhere &&
      "it listens on all interfaces, so clients can bypass the router; make it listen on $HOST or else 127.0.0.1, or allow only the router's ports in your firewall",
    site?.rejectsOtherHosts && "it rejects unknown host names; add yours to those that it allows",
    missing &&
      `its first page refers to ${missing.path}, which returns 404; check that the build creates static files and that the application serves them`,
    found.processes?.length && "the trial did not start the process types",
  ].filter((note) => typeof note === "string")
  const drift = shared === undefined ? undefined : "report"
  const result = {
    kind: "works",
    site,
    found: { ...found, singleton, drift, notes: [...found.notes, ...notes] },
  } as const
  return refused ? nextVariant(trial, result, `it logged: ${refused.line}`) : result
}

function singletonOf({ secondFailed, dataFiles }: Coexistence): Found["singleton"] {
  if (secondFailed !== undefined)
    return diagnose(secondFailed)?.cause?.kind === "port-unavailable"
      ? { scope: "server", because: "it also listens on a fixed port" }
      : { scope: "region", because: "a second instance does not start beside the first" }
  const file = singleWriterFile(dataFiles)
  return file === undefined
    ? undefined
    : {
        scope: "region",
        because: `two instances could overwrite each other's changes to files such as ${file}`,
      }
}
