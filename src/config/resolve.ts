import { posix } from "node:path"
import { ladder } from "../core/analysis/ramp.ts"
import { defaultTable } from "../core/decision/default-table.ts"
import { healthyWhileRunning } from "../core/instances/instance-spec.ts"
import type {
  Autonomy,
  AutonomyPolicy,
  ComparePolicy,
  DecisionTable,
  HealthPolicy,
  Policy,
  RegionPolicy,
  StickyPolicy,
} from "../core/model/policy.ts"
import { applicationContainer } from "../ports/pod-fields.ts"
import { acceptedIn, acceptedLossesIn } from "./accept.ts"
import { addressesOf } from "./addresses.ts"
import { renameKey } from "./aliases.ts"
import { autoscaleOf } from "./autoscale.ts"
import { awsPlatform, usesAws, withLoadBalancerDelay } from "./aws.ts"
import { withEarlyEnds } from "./early-ends.ts"
import { explorePolicy } from "./explore.ts"
import { drillOf, failuresOf } from "./failures.ts"
import { freezeTimes } from "./freeze.ts"
import { gatewayMetricsOf, gatewayShare, withGatewayDelay } from "./gateway.ts"
import { hooksPolicy } from "./hooks.ts"
import { judgePolicy } from "./judge.ts"
import { metricsPolicy } from "./metrics.ts"
import { notifyPolicy } from "./notify.ts"
import { previewsPolicy } from "./previews.ts"
import { processesPolicy } from "./processes.ts"
import { releaseCommandPolicy } from "./release-command.ts"
import { rehearsalPolicy } from "./responses.ts"
import { schedulesPolicy } from "./schedules.ts"
import type { File, RegionFile } from "./schema.ts"
import { servicesPolicy } from "./services.ts"
import { signalsPolicy } from "./signals.ts"
import { withStaticSite } from "./static-site.ts"
import { surgePolicy } from "./surge.ts"
import { testsOf } from "./tests.ts"
import { bytesOf, durationOf, listenOf, perMinuteOf, shareOf, weightsOf } from "./units.ts"

/** Fills in all defaults. */
export const resolvePolicy = (file: File): Policy =>
  withEarlyEnds(withStaticSite(policyOf(file), file.static), file)

function policyOf(file: File): Policy {
  const tests = testsOf(file)
  const regions = regionsOf(
    file,
    tests.map((test) => test.name),
  )
  return {
    app: file.app,
    router: file.router ?? (usesAws(file) ? "alb" : "embedded"),
    build: buildOf(file),
    run: runOf(file),
    ...releaseCommandPolicy(file.release, acceptedIn(file)),
    ...processesPolicy(file.processes),
    ...schedulesPolicy(file, regions),
    ...(file.run?.keepFor === undefined ? {} : { keepFor: durationOf(file.run.keepFor) }),
    tests,
    ...hooksPolicy(file.hooks, regions),
    ...previewsPolicy(file.previews),
    regions,
    metrics: withGatewayDelay(withLoadBalancerDelay(metricsPolicy(file), file), file.gateway),
    ...signalsPolicy(file),
    ...rehearsalPolicy(file, regions),
    ...(file.explore && { explore: explorePolicy(file) }),
    ...acceptedLossesIn(file),
    judge: judgePolicy(file.judge),
    decisions: decisionsOf(file.decisions),
    autonomy: autonomyOf(file.autonomy),
    rollback: {
      irreversible: file.rollback?.irreversible ?? [],
      scope: file.rollback?.scope ?? "production",
    },
    ...migrationsOf(file.migrations),
    lock: {
      on: file.lock?.on ?? ["halt", "rollback"],
      scope: file.lock?.scope ?? "app",
      preventiveAction: file.lock?.preventiveAction ?? false,
    },
    ...driftOf(file.drift),
    ...surgePolicy(file.surge),
    ...failuresOf(file),
    ...drillOf(file),
    ...timeoutsOf(file),
    ...(file.skewProtection === "none"
      ? {}
      : { skewProtection: duration(file.skewProtection, "12h"), skewCookie: file.skewCookie ?? "rollouts" }),
    freeze: (file.freeze ?? []).map((window) => ({
      ...window,
      spans: [],
      regions: window.regions ?? regions.flatMap(({ name, production }) => (production ? [name] : [])),
      ...freezeTimes(window.when),
    })),
    notify: (file.notify ?? []).map(notifyPolicy),
  }
}

const buildOf = ({ build = {}, compose }: File): Policy["build"] => ({
  ...(build.root?.startsWith("..") ? { root: build.root } : {}),
  command: build.command,
  output: build.output ?? ".",
  network: build.network ?? (compose ? "allowed" : "none"),
  timeout: duration(build.timeout, compose ? "30m" : "10m"),
  ...(build.dockerfile === undefined ? {} : { dockerfile: posix.normalize(build.dockerfile) }),
  ...(build.target === undefined ? {} : { target: build.target }),
  ...(build.by ? { by: build.by } : {}),
  ...(build.env ? { env: build.env } : {}),
  ...(build.config ? { config: build.config } : {}),
})

const runOf = ({ start = "", run = {}, build, services, compose }: File): Policy["run"] => ({
  start,
  ...(build?.dockerfile === undefined && !compose ? {} : { fromDockerfile: true }),
  ...(run.protocol === undefined || run.protocol === "http1" ? {} : { protocol: run.protocol }),
  health: healthOf(run.health, build?.dockerfile !== undefined || compose !== undefined),
  drain: duration(run.drain, "20s"),
  memory: run.memory === undefined ? undefined : bytesOf(run.memory),
  ...(run.cpus === undefined ? {} : { cpus: run.cpus }),
  env: run.env ?? {},
  ...foldersOf(run),
  ...(run.config === undefined ? {} : { config: run.config }),
  ...servicesPolicy(services),
  ...(run.pod === undefined ? {} : { pod: run.pod }),
  // A kept worker would keep processing jobs alongside the new one.
  keep: run.keep ?? (run.health === "none" ? 0 : 1),
})

function foldersOf({ data, writable }: NonNullable<File["run"]>): Partial<Policy["run"]> {
  const [kept, changed] = [[data ?? []].flat(), [writable ?? []].flat()]
  const dataFiles = kept.flatMap((entry) => (typeof entry === "string" ? [] : entry.file))
  return {
    ...(data === undefined ? {} : { data: kept.filter((entry) => typeof entry === "string") }),
    ...(writable === undefined ? {} : { writable: changed.filter((folder) => folder !== "/") }),
    ...(dataFiles.length > 0 && { dataFiles }),
    ...((dataFiles.length > 0 || changed.includes("/")) && { privateLayer: true }),
  }
}

/** Workers receive no traffic; only the rollout uses their route. */
const nowhere = "127.0.0.1:0"

/** A home page may be slower and more expensive than a page that exists for health checks. */
const imageHealth: HealthPolicy = {
  path: "/",
  fromImage: true,
  every: 2_000,
  timeout: 5_000,
  healthy: 2,
  unhealthy: 3,
}

type HealthFile = NonNullable<File["run"]>["health"]

function healthOf(health: HealthFile, isImage: boolean): HealthPolicy {
  if (health === "none") return healthyWhileRunning
  if (health?.replaceAfter === undefined) return isImage && !health ? imageHealth : httpHealthOf(health)
  // This key alone does not replace the image's own check.
  const { replaceAfter, ...check } = health
  return {
    ...healthOf(Object.keys(check).length > 0 ? check : undefined, isImage),
    replaceAfter: replaceAfter === "never" ? replaceAfter : duration(replaceAfter, "30s"),
  }
}

function httpHealthOf(health: Exclude<HealthFile, "none">): HealthPolicy {
  return {
    path: health?.path ?? "/healthz",
    ...(health?.host === undefined ? {} : { host: health.host }),
    ...(health?.service === undefined ? {} : { service: health.service }),
    every: duration(health?.every, "1s"),
    timeout: duration(health?.timeout, "2s"),
    healthy: health?.healthy ?? 2,
    unhealthy: health?.unhealthy ?? 3,
  }
}

const timeoutsOf = ({ timeouts }: File): Pick<Policy, "timeouts"> =>
  timeouts === undefined
    ? {}
    : {
        timeouts: {
          ...(timeouts.response === undefined ? {} : { response: durationOf(timeouts.response) }),
          ...(timeouts.idle === undefined ? {} : { idle: durationOf(timeouts.idle) }),
        },
      }

const migrationsOf = (migrations: File["migrations"]): Pick<Policy, "migrations"> =>
  migrations === undefined
    ? {}
    : {
        migrations: {
          paths: migrations.paths,
          contract: migrations.contract ?? [],
          ...(migrations.window === undefined ? {} : { window: durationOf(migrations.window) }),
          shared: migrations.shared ?? [],
        },
      }

/** Absent for the default, `replace`. */
const driftOf = (drift: "replace" | "report" | undefined): Pick<Policy, "drift"> =>
  drift === "report" ? { drift } : {}

const duration = (written: string | number | undefined, otherwise: string): number =>
  durationOf(written ?? otherwise)

function regionsOf(file: File, tests: readonly string[]): readonly RegionPolicy[] {
  const counted = countedAs(file.regions)
  const firstProduction = counted.findIndex(({ production }) => production)
  const isJudgedLate = file.metrics !== "none" && judgePolicy(file.judge) === undefined
  const gateway = gatewayMetricsOf(file.gateway)
  return file.regions.map((region, i) => {
    const own = regionOf(region, counted[i] ?? { production: false }, i === firstProduction, tests)
    const isBehindGateway = file.router === "gateway" && own.hosts !== undefined
    const weights = isBehindGateway ? [...new Set(own.weights.map(gatewayShare))] : own.weights
    const policy = { ...own, weights, ...(gateway && { platform: { gateway } }) }
    const holdsBack = isJudgedLate && region.holdback !== "none" && canHoldBack(policy)
    return holdsBack ? { ...policy, holdback: true } : policy
  })
}

const canHoldBack = ({ production, compare, bake, size, strategy }: RegionPolicy): boolean =>
  production &&
  compare !== undefined &&
  bake > 0 &&
  size > 1 &&
  strategy !== "blue-green" &&
  strategy !== "recreate"

type Counted = Pick<RegionPolicy, "production" | "productionBecause">

/** Production regions are those that the file names, else those from the first gate on, else the last one. */
function countedAs(regions: readonly RegionFile[]): readonly Counted[] {
  const firstGate = regions.findIndex(({ gate }) => gate !== undefined)
  const isNamed = regions.some(({ traffic }) => traffic === "production")
  return regions.map(({ traffic, gate }, i): Counted => {
    if (traffic !== undefined)
      return { production: traffic === "production", productionBecause: `it sets traffic: ${traffic}` }
    if (firstGate >= 0 && i >= firstGate)
      return { production: true, productionBecause: gate ? "it has a gate" : "it is behind a gate" }
    if (firstGate < 0 && !isNamed && i === regions.length - 1)
      return { production: true, productionBecause: "it is the last region" }
    const others = isNamed
      ? "another region sets traffic: production"
      : "a later region serves production traffic"
    return { production: false, productionBecause: others }
  })
}

/** GET requests that may end a session or a subscription; a mirrored copy would do so for a real user. */
const neverCopied = ["*/logout*", "*/log-out*", "*/signout*", "*/sign-out*", "*/unsubscribe*"]

function regionOf(
  region: RegionFile,
  counted: Counted,
  firstProduction: boolean,
  tests: readonly string[],
): RegionPolicy {
  const { production } = counted
  const mirror = typeof region.mirror === "string" ? { from: region.mirror } : region.mirror
  const gate = region.gate === "button" ? {} : region.gate
  const control = mirror?.from ?? (firstProduction ? "previous" : "peers")
  const compared =
    region.compare !== "none" &&
    (region.compare !== undefined || mirror !== undefined || production || region.ramp !== undefined)
  const servers = region.servers ?? ["local"]
  const chosen = region.ramp || region.canary ? "canary" : production ? "one-at-a-time" : "blue-green"
  const strategy = (region.strategy ?? chosen) as RegionPolicy["strategy"]
  const ramp = strategy === "canary" ? rampOf(region.ramp) : undefined
  const watch = duration(region.watch, production ? "12h" : "0s")
  const deadline = duration(region.deadline, region.aws ? "10m" : "5m")
  return {
    name: region.name,
    servers,
    size: region.size ?? servers.length,
    ...(region.autoscale && {
      autoscale: autoscaleOf(region.autoscale, region.aws ? undefined : applicationContainer),
    }),
    listen: region.listen === undefined ? nowhere : listenOf(region.listen),
    ...addressesOf(region),
    ...counted,
    tests: region.tests ?? tests,
    strategy,
    weights: ramp ? ladder : region.canary === undefined ? [] : weightsOf(region.canary),
    ...(ramp ? { ramp } : {}),
    pause: duration(region.pause, "0s"),
    gate: gate && {
      expires: duration(gate.expires, "24h"),
      notAuthor: gate.notAuthor ?? false,
      ...(gate.when === "changed" && { when: gate.when }),
    },
    mirror: mirror && {
      from: mirror.from,
      sample: "sample" in mirror && mirror.sample ? shareOf(mirror.sample) : 1,
      timeout: duration("timeout" in mirror ? mirror.timeout : undefined, "2s"),
      deny: [...neverCopied, ...(("deny" in mirror ? mirror.deny : undefined) ?? [])],
      headers: ("headers" in mirror ? mirror.headers : undefined) ?? [],
    },
    compare: compared && region.compare !== "none" ? compareOf(region.compare, control) : undefined,
    bake: duration(region.bake, production ? "5m" : "0s"),
    ...(watch > 0 && { watch }),
    deadline,
    ...awsPlatform(region.aws, deadline),
    sticky: stickyOf(region.sticky),
    ...usersOf(region.sticky),
    ...ingressOf(region),
    ...(region.failures === false ? { failures: false } : {}),
    ...(region.major === undefined ? {} : { major: region.major }),
    ...(region.holdRequests === undefined ? {} : { holdRequests: durationOf(region.holdRequests) }),
  }
}

const ingressOf = ({
  sticky,
  trustedProxies,
  routers,
}: RegionFile): Pick<RegionPolicy, "affinity" | "sessions" | "trustedProxies" | "routers"> => ({
  ...(typeof sticky === "object" && sticky.instance && { affinity: true }),
  ...(sticky === "sessions" && { sessions: true }),
  ...(trustedProxies && { trustedProxies }),
  ...(routers && { routers }),
})

const rampOf = (ramp: RegionFile["ramp"]): RegionPolicy["ramp"] =>
  ramp === undefined ? undefined : { harm: perMinuteOf(ramp === "adaptive" ? "5/min" : ramp.harm) }

const compareOf = (compare: Exclude<RegionFile["compare"], "none">, control: string): ComparePolicy => ({
  to: compare?.to ?? control,
  for: duration(compare?.for, "5m"),
  warmup: duration(compare?.warmup, "10s"),
  minSamples: compare?.minSamples ?? 100,
  extensions: compare?.extensions ?? 3,
  ...undecidedOf(compare?.undecided),
  noDataTimeout: duration(compare?.noDataTimeout, "10m"),
})

/** Absent if the file does not say. */
const undecidedOf = (
  undecided: "approve" | { readonly harm: string } | undefined,
): Pick<ComparePolicy, "undecided"> =>
  undecided === undefined
    ? {}
    : { undecided: undecided === "approve" ? undecided : { harm: perMinuteOf(undecided.harm) } }

function stickyOf(sticky: RegionFile["sticky"]): StickyPolicy {
  if (sticky === undefined || sticky === "none" || sticky === "sessions") return { by: "none" }
  if (sticky === "address" || "by" in sticky) return { by: "address" }
  return "cookie" in sticky ? { by: "cookie", name: sticky.cookie } : { by: "header", name: sticky.header }
}

/** Absent if the file does not say. */
function usersOf(sticky: RegionFile["sticky"]): Pick<RegionPolicy, "first" | "selection"> {
  if (sticky === undefined || typeof sticky === "string") return {}
  const { first, selection } = sticky
  return { ...(first ? { first } : {}), ...(selection ? { selection } : {}) }
}

export function decisionsOf(decisions: File["decisions"]): DecisionTable {
  if (!decisions) return defaultTable
  return {
    fallback: (decisions.default ?? "hold") as DecisionTable["fallback"],
    rules: decisions.rules.map((rule) => ({
      ...rule,
      when: renameKey({ ...rule.when }, "baseline", "control"),
    })) as DecisionTable["rules"],
  }
}

function autonomyOf(autonomy: File["autonomy"]): AutonomyPolicy {
  const otherwise = (autonomy?.default ?? "auto") as Autonomy
  return {
    advance: (autonomy?.advance ?? otherwise) as Autonomy,
    halt: (autonomy?.halt ?? otherwise) as Autonomy,
    rollback: (autonomy?.rollback ?? otherwise) as Autonomy,
    regions: (autonomy?.regions ?? {}) as AutonomyPolicy["regions"],
    ...(autonomy?.earned === undefined || autonomy.earned === "propose" ? {} : { earned: autonomy.earned }),
    ...(autonomy?.agreement === undefined ? {} : { agreement: shareOf(autonomy.agreement) }),
  }
}
