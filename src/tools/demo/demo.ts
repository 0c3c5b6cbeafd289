import { isCancel, select } from "@clack/prompts"
import type { RolloutView } from "../../api/contract/views.ts"
import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { portOf } from "../../installation/port.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { findNamespaces } from "../../preflight/throwaway/namespaces.ts"
import { type BadReleaseResult, runBadRelease } from "./bad-release.ts"
import { DemoServer } from "./demo-server.ts"
import { Display, regions } from "./display.ts"
import { follow } from "./follow.ts"
import { type RampSteps, rampStepsOf } from "./ramp-steps.ts"
import { type DemoStrategy, type Kind, kinds, strategies } from "./repository.ts"
import { openRuntime, type RuntimeFlags } from "./runtime.ts"
import { unexplainedFailures } from "./unexplained-failures.ts"

export type DemoOptions = RuntimeFlags & {
  readonly bad?: string
  readonly yes?: boolean
  readonly json?: boolean
  readonly keep?: boolean
  readonly port: string
  readonly router?: string
  readonly strategy?: string
}

/** Requests per second to each of the two production regions. */
const perSecond = 150

/** Shows a good release and an automatic rollback, with real components and short intervals. */
export async function demo(options: DemoOptions): Promise<void> {
  const requested = kindOf(options.bad)
  const interactive = process.stdin.isTTY && process.stdout.isTTY && !options.yes
  if (requested === "drift" && options.compute === "kubernetes")
    throw new Stop(
      exit.usage,
      "--bad drift edits a local file, so it does not work with --compute kubernetes; choose another fault",
    )
  const countsVisitors = routerOf(options.router) === "embedded"
  if (requested === "button" && !countsVisitors)
    throw new Stop(
      exit.usage,
      "--bad button needs a router that counts visitors, which HAProxy does not; use --router embedded",
    )
  const port = portOf(options.port)
  const display = new Display(options.json ? process.stderr : process.stdout)
  const obstacle = obstacleToExploring(options)
  if (requested === "form" && obstacle !== undefined) return skip(`--bad form ${obstacle}`, options, display)
  display.line("Immunity demo, with shortened waiting times. Ctrl-C removes everything.")
  const runtime = await openRuntime(options, display.line)
  if ("impossible" in runtime) return skip(runtime.impossible, options, display)
  const server = await DemoServer.open(
    port,
    routerOf(options.router),
    runtime,
    strategyOf(options.strategy),
  ).catch(async (error: unknown) => {
    await runtime.close()
    throw error instanceof Stop && options.port !== "0"
      ? new Stop(error.code, `${error.message} (the demo takes --port too)`)
      : error
  })
  try {
    display.line(`Dashboard: ${server.served.url}/a/papi`)
    const good = await promoteGoodRelease(server, display)
    const kind = requested ?? (interactive ? await choose(countsVisitors, obstacle === undefined) : "errors")
    const bad = await runBadRelease(server, kind, display)
    const ramp = bad.rollout === undefined ? undefined : rampStepsOf(await server.rollout(bad.rollout))
    if (bad.rollout !== undefined) await why(server, bad.rollout, display)
    printRampSteps(ramp, display)
    if (options.keep) await leave(server, display)
    await finish(server, good, { ...bad, ramp }, options, display)
  } catch (error) {
    if (server.isInterrupted) await new Promise(() => undefined)
    if (options.keep) {
      display.line(`The demo failed: ${errorText(error)}`)
      await leave(server, display)
    }
    await server.close()
    throw error
  }
}

/** Keeps the demo running until it is interrupted. */
async function leave(server: DemoServer, display: Display): Promise<never> {
  display.line(
    `left running for you: ${server.served.url}/a/papi   token in ${server.dir}/server/token   Ctrl-C removes everything`,
  )
  return new Promise(() => undefined)
}

/** Reports that nothing was shown, with an exit code other than that of a success. */
function skip(because: string, options: DemoOptions, display: Display): void {
  display.line(`SKIPPED: ${because}`)
  if (options.json) process.stdout.write(`${JSON.stringify({ skipped: because })}\n`)
  process.exitCode = exit.skipped
}

type Good = {
  readonly release: string
  readonly regions: Readonly<Record<string, string>>
  readonly seconds: number
  /** The steps of the canary in each region; empty without a canary. */
  readonly ramp: readonly RampSteps[]
}

function kindOf(given: string | undefined): Kind | undefined {
  if (given === undefined) return undefined
  const found = kinds.find((kind) => kind === given)
  if (!found)
    throw new Stop(
      exit.usage,
      `--bad ${given} is not a kind of bad commit; choose one of ${kinds.join(", ")}`,
    )
  return found
}

function routerOf(given = "embedded"): "embedded" | "haproxy" {
  if (given === "embedded" || given === "haproxy") return given
  throw new Stop(exit.usage, `--router ${given} is not a router; choose embedded or haproxy`)
}

function strategyOf(given: string | undefined): DemoStrategy {
  const found = strategies.find((strategy) => strategy === (given ?? "immutable"))
  if (found) return found
  throw new Stop(
    exit.usage,
    `--strategy ${given} is not supported by the demo; choose ${strategies.join(" or ")}`,
  )
}

function obstacleToExploring({ compute }: DemoOptions): string | undefined {
  if (compute === "kubernetes") return "needs instances on this machine; omit --compute kubernetes"
  if ("problem" in findBrowser()) return `needs a browser; ${installBrowser}`
  const namespaces = findNamespaces()
  return "missing" in namespaces ? `needs a throwaway environment, but ${namespaces.missing}` : undefined
}

async function choose(countsVisitors: boolean, canExplore: boolean): Promise<Kind> {
  const chosen = await select({
    message: "Choose a fault to inject",
    options: [
      { value: "errors", label: "errors in writes" },
      { value: "slow", label: "slow writes" },
      { value: "crash", label: "a crash loop" },
      { value: "leak", label: "a memory leak" },
      { value: "wrong", label: "incorrect responses" },
      ...(countsVisitors ? [{ value: "button", label: "a Buy button that does nothing" }] : []),
      ...(canExplore ? [{ value: "form", label: "a form that silently stops saving" }] : []),
      { value: "drift", label: "someone edits a server" },
      { value: "blind", label: "the metrics become unreadable" },
    ],
  })
  if (isCancel(chosen)) throw new Stop(exit.interrupted, "stopped")
  return chosen as Kind
}

/** The first release fills the regions; the second replaces it with a comparison. */
async function promoteGoodRelease(server: DemoServer, display: Display): Promise<Good> {
  display.line("Deploying the first version of the sample application, papi.")
  const first = server.repository.commit("first version", "Ana", "none", 4)
  await server.post("/v1/apps", { url: `${server.dir}/repository`, app: "papi" })
  await waitUntilServed(server, first, display)
  server.traffic.start([server.address("prod3"), server.address("prod4")], 2 * perSecond)
  display.line(`Sending ${perSecond} requests per second to each of prod3 and prod4.`)
  const began = Date.now()
  const release = server.repository.commit("faster JSON", "Mira", "none", 3)
  display.line(`Pushed a good commit: ${release.slice(0, 7)} "faster JSON"`)
  await waitUntilServed(server, release, display)
  const seconds = Math.round((Date.now() - began) / 100) / 10
  display.line(`${release.slice(0, 7)} reached production after ${seconds}s.`)
  const { rollouts } = await server.app()
  const mine = rollouts.filter(({ commit }) => release.startsWith(commit)).reverse()
  const states = Object.fromEntries(mine.map(({ region, phase }) => [region, phase]))
  const ramp = await Promise.all(mine.map(async ({ number }) => rampStepsOf(await server.rollout(number))))
  return {
    release,
    regions: states,
    seconds,
    ramp: ramp.flatMap((progress) => printRampSteps(progress, display)),
  }
}

async function waitUntilServed(server: DemoServer, commit: string, display: Display): Promise<void> {
  const { phase, sentence } = await follow(server, commit, display)
  if (phase !== "succeeded") throw new Error(sentence)
}

function printRampSteps(progress: RampSteps | undefined, display: Display): readonly RampSteps[] {
  if (!progress) return []
  const steps = progress.weights.map(
    ({ weight, seconds }) => `${Math.round(weight * 100)}% after ${seconds}s`,
  )
  display.line(`ramp in ${progress.region}: ${steps.join(", ")}`)
  display.line(`     ${progress.bound}`)
  return [progress]
}

async function why(server: DemoServer, number: number, display: Display): Promise<void> {
  const view: RolloutView = await server.rollout(number)
  display.line(view.summary.sentence)
  display.line(`Details: ${server.served.url}/a/papi/r/${number}`)
}

async function finish(
  server: DemoServer,
  good: Good,
  bad: BadReleaseResult & { readonly ramp: RampSteps | undefined },
  options: DemoOptions,
  display: Display,
): Promise<void> {
  const left = await server.close()
  const { seen } = server.traffic
  const failed = seen.filter((request) => !request.ok)
  const unexplained = unexplainedFailures(failed, {
    ...bad,
    isSilent: routerOf(options.router) === "haproxy",
  })
  const result = {
    good,
    bad: { ...bad, rollout: undefined, pool: undefined, crashes: undefined },
    traffic: { requests: seen.length, failed: failed.length, failedBySwitching: unexplained.length },
    leftovers: left.length,
  }
  const detected = bad.secondsToDetect === undefined ? "" : `, detected in ${bad.secondsToDetect}s`
  display.line("Summary")
  display.line(`  Good release: promoted through ${regions.length} regions in ${good.seconds}s`)
  display.line(`  Fault (${bad.kind}): ${bad.outcome.replace("-", " ")} in ${bad.region}${detected}`)
  display.line(
    `  Requests: ${failed.length} of ${seen.length} failed, ${unexplained.length} because of traffic switching`,
  )
  display.line("Next: run immunity init in your own project.")
  for (const name of left) display.line(`Not cleaned up: ${name}`)
  for (const request of unexplained.slice(0, 5))
    display.line(`Failed during a traffic switch: ${JSON.stringify(request)}`)
  if (options.json) process.stdout.write(`${JSON.stringify(result)}\n`)
  if (left.length > 0 || unexplained.length > 0 || !bad.asExpected) process.exitCode = exit.broken
}
