import type { Policy } from "../core/model/policy.ts"
import { isCompared, treatmentOf } from "../core/rollout/treatment.ts"
import type { CommitFiles } from "../ports/source.ts"
import { checkAccepted } from "./accept.ts"
import { checkAddresses } from "./addresses.ts"
import { applyAliases } from "./aliases.ts"
import { usesAws } from "./aws.ts"
import { checkAws } from "./check-aws.ts"
import { checkDecisions } from "./check-decisions.ts"
import { checkImage } from "./check-image.ts"
import { checkIngress } from "./check-ingress.ts"
import { checkBuildRoot, checkRecreate, checkReleaseTimes, checkRuntime } from "./check-runtime.ts"
import { completeFile } from "./compose/complete-file.ts"
import { withCompose } from "./compose/policy.ts"
import { Yaml } from "./document.ts"
import { endpointMetricProblem, uncountedVisitors } from "./endpoint-metrics.ts"
import { checkExplore } from "./explore.ts"
import { failureProblems } from "./failures.ts"
import { freezeProblem } from "./freeze.ts"
import { hookProblem } from "./hooks.ts"
import { judgeProblems, tooShortForKayenta } from "./judge.ts"
import { dropLegacyKeys } from "./legacy-keys.ts"
import { metricProblem, sourceProblem, sourcesOf } from "./metric-sources.ts"
import { delayWarnings } from "./metrics.ts"
import { migrationWarnings } from "./migrations.ts"
import { notifyProblem } from "./notify.ts"
import { bypassedPins, missingPinTargets } from "./pin-problems.ts"
import { applyPins, longForm, markPinned } from "./pins.ts"
import { podProblem, podWarnings } from "./pod.ts"
import { didYouMean, type Problem } from "./problem.ts"
import { resolvePolicy } from "./resolve.ts"
import { responsesProblems } from "./responses.ts"
import { routerWarnings } from "./router.ts"
import { checkScheduleRegions, checkSchedules } from "./schedules.ts"
import { type File, FileSchema, type Pins, PinsSchema } from "./schema.ts"
import { serverLimitProblems } from "./server-limits.ts"
import { checkServices } from "./services.ts"
import { surgeWarnings } from "./surge.ts"
import { testNames } from "./tests.ts"
import { checkTypography } from "./typography.ts"
import { durationOf, listenOf, weightsOf } from "./units.ts"

export type Read =
  | {
      readonly policy: Policy
      readonly warnings: readonly Problem[]
      /** What the Compose files have that is ignored, each with the reason. */
      readonly ignored?: readonly string[]
      readonly composeFiles?: readonly string[]
    }
  | { readonly problems: readonly Problem[]; readonly needsFiles?: true }

/**
 * Reads immunity.yaml of one commit, with the server's pins on top, as a policy. Any error is reported with
 * its position, and there is no policy then. `folder` is the file's in its repository, if that is known.
 */
export function readPolicy(
  text: string,
  options: {
    readonly file: string
    readonly pins?: string | undefined
    readonly folder?: string | undefined
    /** Called only for a file with `compose`. With `unread`, the policy lacks the containers and must not be run. */
    readonly files?: (() => CommitFiles) | "unread" | undefined
  },
): Read {
  const yaml = new Yaml(text, options.file)
  yaml.takeAsWritten(["run", "env"])
  yaml.takeAsWritten(["build", "env"])
  yaml.takeAsWritten(["explore", "env"])
  yaml.takeAsWritten(["explore", "account"])
  for (const name of Object.keys((yaml.value as Partial<File> | undefined)?.services ?? {}))
    for (const key of ["env", "variables"]) yaml.takeAsWritten(["services", name, key])
  applyAliases(yaml)
  dropLegacyKeys(yaml)
  yaml.checkWith(FileSchema)
  const pins = new Yaml(options.pins ?? "{}", "the server's policy")
  applyAliases(pins)
  pins.checkWith(PinsSchema)
  if (yaml.hasErrors || pins.hasErrors) return { problems: [...yaml.problems, ...pins.problems] }
  const pinned = (pins.value ?? {}) as Pins
  const completed = completeFile(yaml, pinned, options.files)
  if ("problems" in completed) return completed
  const { file, compose } = completed
  const effective = applyPins(file, pinned)
  references(yaml, file)
  metricReferences(yaml, effective)
  visitorsAreCounted(yaml, effective)
  addressConflicts(yaml, effective)
  checkRuntime(yaml, file)
  if (options.folder !== undefined) checkBuildRoot(yaml, file, options.folder)
  checkImage(yaml, effective)
  checkSchedules(yaml, file)
  checkExplore(yaml, file)
  checkServices(yaml, file.services, {
    platform: platformOf(effective),
    env: file.run?.env ?? {},
    pin: pinned.services,
  })
  checkTypography(yaml, file)
  for (const { path, message } of serverLimitProblems(file)) yaml.problem("C208", path, message)
  const tooLarge = podProblem(file)
  if (tooLarge) yaml.problem(tooLarge.code, tooLarge.path, tooLarge.message, "error", true)
  for (const { path, message } of missingPinTargets(file, pinned))
    pins.problem("C206", path, message, "error", true)
  if (yaml.hasErrors || pins.hasErrors) return { problems: [...yaml.problems, ...pins.problems] }
  const policy = markPinned(withCompose(resolvePolicy(effective), compose), pinned)
  for (const { path, message } of bypassedPins(file, policy, pinned))
    yaml.problem("C206", path, message, "error", true)
  checkRecreate(yaml, effective, policy)
  checkScheduleRegions(yaml, policy)
  checkDecisions(yaml, file, policy)
  checkAccepted(yaml, effective)
  for (const { path, message } of responsesProblems(effective))
    yaml.problem("C202", ["responses", ...path], message, "error", true)
  unguarded(yaml, policy)
  ramps(yaml, effective, policy)
  rehearsals(yaml, file, policy)
  checkIngress(yaml, file, policy)
  checkAws(yaml, effective, policy)
  for (const message of surgeWarnings(policy)) yaml.problem("C312", ["surge"], message, "warning", true)
  for (const { path, message } of migrationWarnings(policy))
    yaml.problem("C309", path, message, "warning", true)
  for (const { code, path, message } of podWarnings(file)) yaml.problem(code, path, message, "warning", true)
  const names = policy.metrics.map(({ name }) => name)
  for (const { path, message } of judgeProblems(effective.judge, names))
    yaml.problem("C202", ["judge", ...path], message, "error", true)
  for (const { path, message, severity = "warning" } of routerWarnings(file, policy.router))
    yaml.problem("C209", path, message, severity, true)
  for (const message of delayWarnings(policy)) yaml.problem("C308", ["metrics"], message, "warning", true)
  for (const message of tooShortForKayenta(policy)) yaml.problem("C308", ["judge"], message, "warning", true)
  const problems = [...yaml.problems, ...pins.problems]
  return yaml.hasErrors
    ? { problems }
    : {
        policy,
        warnings: problems,
        ...(compose && { ignored: compose.ignored, composeFiles: compose.files }),
      }
}

/** Undefined where only the server knows. */
const platformOf = (file: File): string | undefined =>
  usesAws(file) ? "AWS" : file.router === "gateway" || file.run?.pod ? "Kubernetes" : undefined

/** Why a server's pins cannot be read; undefined when they can. */
export function pinsProblem(text: string): string | undefined {
  const pins = new Yaml(text, "policy")
  applyAliases(pins)
  pins.checkWith(PinsSchema)
  if (!pins.hasErrors) {
    const pinned = (pins.value ?? {}) as Pins
    metricReferences(pins, pinned)
    checkAccepted(pins, pinned)
    checkReleaseTimes(pins, pinned.release)
  }
  const [first] = pins.problems
  return first && `line ${first.line}, column ${first.column}: ${first.message}`
}

function references(yaml: Yaml, file: File): void {
  const names = file.regions.map((region) => region.name)
  const tests = testNames(file)
  if (file.browser && file.tests?.browser)
    yaml.problem(
      "C201",
      ["tests", "browser"],
      'the test name "browser" is used by the browser check; rename this test',
    )
  const seen = new Map<string, number>()
  file.regions.forEach((region, i) => {
    const at = ["regions", i]
    if (seen.has(region.name))
      yaml.problem(
        "C201",
        [...at, "name"],
        `region "${region.name}" is defined twice; give each region a unique name`,
      )
    seen.set(region.name, i)
    if (region.listen === undefined && region.host === undefined && file.run?.health !== "none")
      yaml.problem(
        "C102",
        at,
        "this region needs listen (a port) or host (a host name). For a worker that serves no HTTP, set run: { health: none }",
      )
    const from = typeof region.mirror === "string" ? region.mirror : region.mirror?.from
    if (from !== undefined && !names.includes(from)) {
      const where = typeof region.mirror === "string" ? [...at, "mirror"] : [...at, "mirror", "from"]
      yaml.problem("C202", where, `mirror source "${from}" is not a region.${didYouMean(from, names)}`)
    }
    const to = region.compare === "none" ? undefined : region.compare?.to
    if (to !== undefined && !["previous", "peers", ...names].includes(to)) {
      yaml.problem(
        "C202",
        [...at, "compare", "to"],
        `"${to}" is neither previous, peers nor a region.${didYouMean(to, ["previous", "peers", ...names])}`,
      )
    }
    region.tests?.forEach((test, j) => {
      if (!tests.includes(test))
        yaml.problem("C202", [...at, "tests", j], `unknown test "${test}".${didYouMean(test, tests)}`)
    })
    weights(yaml, at, region)
    holding(yaml, at, region)
    watching(yaml, at, region)
  })
  for (const name of Object.keys(file.autonomy?.regions ?? {})) {
    if (!names.includes(name))
      yaml.problem(
        "C202",
        ["autonomy", "regions", name],
        `unknown region "${name}".${didYouMean(name, names)}`,
        "error",
        true,
      )
  }
  file.notify?.forEach((target, i) => {
    const wrong = notifyProblem(target)
    if (wrong) yaml.problem("C102", ["notify", i], wrong)
  })
  for (const [name, hook] of Object.entries(file.hooks ?? {})) {
    const wrong = hookProblem(hook)
    if (wrong) yaml.problem("C102", ["hooks", name], wrong)
    hook.regions?.forEach((region, j) => {
      if (!names.includes(region))
        yaml.problem(
          "C202",
          ["hooks", name, "regions", j],
          `unknown region "${region}".${didYouMean(region, names)}`,
        )
    })
  }
  file.freeze?.forEach((window, i) => {
    const wrong = freezeProblem(window.when, window.zone)
    if (wrong) yaml.problem("C105", ["freeze", i, wrong.key], wrong.message)
    window.regions?.forEach((name, j) => {
      if (!names.includes(name))
        yaml.problem(
          "C202",
          ["freeze", i, "regions", j],
          `unknown region "${name}".${didYouMean(name, names)}`,
        )
    })
  })
}

/** No two regions may share a listen address or a host name, including pinned ones. */
function addressConflicts(yaml: Yaml, file: File): void {
  checkAddresses(yaml, file)
  file.regions.forEach((region, i) => {
    const listen = region.listen === undefined ? undefined : listenOf(region.listen)
    const other = file.regions
      .slice(0, i)
      .find((before) => listen && before.listen !== undefined && isTaken(listenOf(before.listen), listen))
    if (other && listen)
      yaml.problem(
        "C203",
        ["regions", i, "listen"],
        `region "${other.name}" already listens on ${listen.replace("127.0.0.1:", "")}; choose a different port`,
      )
  })
}

/** An address on all interfaces takes its port on each of them. */
function isTaken(taken: string, wanted: string): boolean {
  const [host, port] = taken.split(":")
  const [otherHost, otherPort] = wanted.split(":")
  return port === otherPort && (host === otherHost || host === "0.0.0.0" || otherHost === "0.0.0.0")
}

/** Warns where all users get each commit at once, without a gate or a comparison. */
function unguarded(yaml: Yaml, policy: Policy): void {
  if (policy.regions.some(({ gate }) => gate !== undefined)) return
  policy.regions.forEach((region, i) => {
    if (!region.production || isCompared(policy, region)) return
    const message = `every commit goes live in ${region.name} without approval or analysis, so consider a gate or a comparison; ${treatmentOf(policy, region)}`
    yaml.problem("C205", ["regions", i], message, "warning", true)
  })
}

export function metricReferences(yaml: Yaml, file: Pick<File, "metrics">): void {
  if (typeof file.metrics !== "object") return
  for (const [name, source] of Object.entries(file.metrics.sources ?? {})) {
    const wrong = sourceProblem(source)
    if (wrong) yaml.problem("C102", ["metrics", "sources", name, wrong.key], wrong.message, "error", true)
  }
  const sources = sourcesOf(file.metrics.sources)
  for (const [name, metric] of Object.entries(file.metrics.list ?? {})) {
    if (metric.endpoint !== undefined) {
      const wrong = endpointMetricProblem(name, metric)
      if (wrong) yaml.problem("C102", ["metrics", "list", name, wrong.key], wrong.message, "error", true)
      continue
    }
    if (metric.source === undefined || metric.source === "proxy") continue
    const source = sources[metric.source]
    if (!source) {
      yaml.problem(
        "C202",
        ["metrics", "list", name, "source"],
        `unknown metrics source "${metric.source}".${didYouMean(metric.source, ["proxy", ...Object.keys(sources)])}`,
      )
      continue
    }
    const wrong = metricProblem(name, metric, source)
    if (wrong) yaml.problem("C102", ["metrics", "list", name], wrong, "error", true)
  }
}

function visitorsAreCounted(yaml: Yaml, file: File): void {
  const reason = uncountedVisitors(file)
  for (const [name, { endpoint }] of Object.entries(longForm(file.metrics).list ?? {}))
    if (reason && endpoint !== undefined)
      yaml.problem("C102", ["metrics", "list", name, "endpoint"], `${name} names ${endpoint}, but ${reason}`)
}

function weights(
  yaml: Yaml,
  at: readonly (string | number)[],
  { canary, strategy, ramp }: File["regions"][number],
): void {
  if (ramp !== undefined && (canary || (strategy !== undefined && strategy !== "canary"))) {
    const other = canary ? "canary weights" : `strategy: ${String(strategy)}`
    yaml.problem(
      "C207",
      [...at, "ramp"],
      `ramp chooses weights automatically and cannot be combined with ${other}; remove one of them`,
      "error",
      true,
    )
  }
  if (strategy === "canary" && !canary && !ramp) {
    yaml.problem(
      "C102",
      [...at, "strategy"],
      "strategy: canary needs weights; add canary: [1%, 5%, 25%, 100%] or ramp: adaptive",
    )
  }
  if (!canary) return
  const shares = weightsOf(canary)
  const rising = shares.every((share, i) => i === 0 || share > (shares[i - 1] ?? 0))
  if (!rising || shares.at(-1) !== 1 || (shares[0] ?? 0) <= 0) {
    yaml.problem("C204", [...at, "canary"], "canary weights must increase and end at 100%")
  }
}

function rehearsals(yaml: Yaml, file: File, policy: Policy): void {
  for (const { severity, code, path, message } of failureProblems(file, policy))
    yaml.problem(code, path, message, severity)
}

/** The router responds only after the hold, so the hold must fit within the control request's timeout. */
const longestHold = 3_000

function holding(
  yaml: Yaml,
  at: readonly (string | number)[],
  { holdRequests }: File["regions"][number],
): void {
  if (holdRequests !== undefined && durationOf(holdRequests) > longestHold)
    yaml.problem("C208", [...at, "holdRequests"], "holdRequests is too long; use 3s or less")
}

/** The reference for a release is kept for a day. */
const longestWatch = "23h"

function watching(yaml: Yaml, at: readonly (string | number)[], { watch }: File["regions"][number]): void {
  if (watch !== undefined && durationOf(watch) > durationOf(longestWatch))
    yaml.problem("C208", [...at, "watch"], `watch is ${watch}; use ${longestWatch} or less`)
}

/**
 * A ramp advances by the rate of failures that our judge excludes; without that judge and metric it would
 * never advance.
 */
function ramps(yaml: Yaml, file: File, { metrics, judge }: Policy): void {
  const measured = metrics.some(({ kind, worse }) => kind === "error-proportion" && worse === "up")
  if (measured && !judge) return
  const needs = judge
    ? "the sequential judge; remove ramp or judge: kayenta"
    : "a metric of kind error-proportion (worse: up); add one, or use metrics: http"
  file.regions.forEach(({ ramp }, i) => {
    if (ramp !== undefined)
      yaml.problem("C207", ["regions", i, "ramp"], `a ramp needs ${needs}`, "error", true)
  })
}
