import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { canonicalJson } from "../model/canonical-json.ts"
import { type ServiceFacts, type ServiceSpec, sameDefinition } from "../model/services.ts"
import type { Duration } from "../model/time.ts"
import {
  awaitedDeclaration,
  isNewCommit,
  placementProblem,
  serviceWait,
} from "../releases/service-changes.ts"
import type { Application } from "../state/application.ts"
import type { Effect } from "../state/effects.ts"
import type { Command, ServerFacts } from "../state/input.ts"
import { activeIn } from "../state/places.ts"
import { queueHaltOf, type Rollout, regionPolicy } from "../state/rollout.ts"
import {
  declarationIn,
  isInUse,
  releaseToApply,
  serviceIn,
  serviceSpecOf,
  servicesOf,
} from "../state/service-usage.ts"
import type { RegionService, ServiceKey, ServiceReport } from "../state/services.ts"
import { observeStorage } from "./switch-data.ts"

/** Adds the services that an approved rollout needs, and returns whether it may start. It changes none that has data. */
export function prepareServices(draft: Draft, rollout: Rollout): boolean {
  const { region } = rollout
  const release = draft.state.releases[rollout.release]
  for (const declared of servicesOf(release, region)) {
    if (placementProblem(draft.state, rollout, declared)) continue
    const { name } = declared
    const known = serviceIn(draft.state, region, name)
    const [server = "local"] = regionPolicy(rollout).servers
    const isKept = known?.hasData && !known.isPreview
    const { definition, builtAt = 0 } = isKept ? known : { ...declared, builtAt: release?.builtAt }
    if (known && !known.isRetired && known.server === server && sameDefinition(known.definition, definition))
      continue
    const [isPreview, prefersImage] = [
      draft.state.source.preview !== undefined,
      rollout.policy.run.fromDockerfile === true,
    ]
    draft.conclude(
      { type: "service-declared", region, name, server, definition, builtAt, isPreview, prefersImage },
      `rollout ${rollout.number} needs it`,
    )
  }
  return serviceWait(draft.state, rollout) === undefined
}

/** Ends the attempts to start a service that has never worked, once no release asks for it. */
export function retireUnstartedServices(draft: Draft): void {
  for (const service of draft.state.services ?? []) {
    const { region, name, hasData, isRetired } = service
    if (!hasData && !isRetired && !isInUse(draft.state, service))
      draft.conclude(
        { type: "service-retired", region, name },
        "it has never been ready, and no release needs it",
      )
  }
}

/** Makes a service what the region's queued release declares, or else its serving one, or else its canary. */
export function applyService(
  draft: Draft,
  { region: regionName, name, reason, volumeMoves }: Extract<Command, { type: "apply-service" }>,
): Refusal | undefined {
  const region = draft.region(regionName)
  const halted = region && activeIn(draft.state, region)
  // The declaration check starts no service for which it offers a move.
  if (
    halted &&
    queueHaltOf(halted) &&
    declarationIn(draft.state.releases[halted.release], { region: regionName, name })
  )
    prepareServices(draft, halted)
  const { state } = draft
  const service = serviceIn(state, regionName, name)
  if (!region || !service)
    return refuse(
      "unknown",
      `${state.app} has no service ${name} in ${regionName}; see: immunity status ${state.app}`,
    )
  const active = activeIn(state, region)
  const isBusy =
    state.releaseJob || (active && active.phase.name !== "queued" && active.phase.name !== "holding")
  // A restart is the remedy for a service that hangs, and the work in progress may be waiting for it.
  if (isBusy && service.report?.state !== "failed")
    return refuse(
      "wrong-phase",
      `a rollout or a release command is in progress, and could fail while ${name} restarts; wait for it to end`,
    )
  const queued = active?.phase.name === "queued" ? active : undefined
  const release = releaseToApply(state, service)
  const [declared, named] = [declarationIn(release, service), { region: regionName, name }]
  if (!release || !declared) {
    draft.add({ type: "service-retired", ...named }, reason)
    return undefined
  }
  // After a rollback, the release declares a version that may no longer read the data.
  const isSuperseded = release.builtAt < service.builtAt && !(queued && isNewCommit(state, queued))
  const { definition, builtAt } = isSuperseded ? service : { ...declared, builtAt: release.builtAt }
  if (service.hasData && definition.engine !== service.definition.engine)
    return refuse(
      "wrong-phase",
      `the declared kind of ${name} cannot read its data; give the new service another name`,
    )
  const isRestart = sameDefinition(definition, service.definition) && service.report?.state === "ready"
  const awaited = isRestart ? awaitedDeclaration(state, service) : undefined
  if (awaited) return refuse("wrong-phase", `there is no change to apply: ${awaited}`)
  draft.add(
    { type: "service-applied", ...named, definition, builtAt, ...(volumeMoves && { volumeMoves }) },
    reason,
  )
  return undefined
}

export const serviceEffects = (app: Application): readonly Effect[] =>
  (app.services ?? []).map((service) => ({ kind: "apply-service", service: serviceSpecOf(app, service) }))

/** Whether a server needs no command for this spec. One that cannot run services gets none. */
export function hasReceived(
  all: readonly ServiceFacts[] | undefined,
  { inputs: _, ...spec }: ServiceSpec,
): boolean {
  const facts = factsOf(all, spec)
  return facts
    ? canonicalJson(facts.spec) === canonicalJson(spec)
    : all === undefined || spec.state !== "running"
}

const factsOf = (
  all: readonly ServiceFacts[] | undefined,
  { region, name }: ServiceKey,
): ServiceFacts | undefined => all?.find(({ spec }) => spec.region === region && spec.name === name)

/** Follows the operations on the data of a server's services. It needs the state of the instances first. */
export function observeServiceData(draft: Draft, servers: readonly ServerFacts[]): void {
  for (const service of draft.state.services ?? []) {
    const facts = factsOf(servers.find(({ server }) => server === service.server)?.services, service)
    if (facts && facts.state !== "unknown") observeStorage(draft, service, facts, servers)
  }
}

/** A problem quotes a log, so its text may differ at every attempt. */
const problemRefresh: Duration = 300_000

export function observeServices(draft: Draft, { server, services }: ServerFacts): void {
  for (const service of draft.state.services ?? []) {
    const report =
      service.server === server ? reportOf(services, serviceSpecOf(draft.state, service)) : undefined
    if (report && isNews(service, report, draft))
      draft.conclude(
        { type: "service-reported", region: service.region, name: service.name, report },
        `reported by ${server}`,
      )
  }
}

function reportOf(all: readonly ServiceFacts[] | undefined, spec: ServiceSpec): ServiceReport | undefined {
  const facts = factsOf(all, spec)
  if (facts?.state === "unknown") return undefined
  if (facts) {
    const { state, problem, version, port, compared } = facts
    const isSame =
      facts.spec.appliedAt === spec.appliedAt && sameDefinition(facts.spec.definition, spec.definition)
    return {
      state,
      isCurrent: isSame && facts.isCurrent,
      port,
      ...(version && { version }),
      ...(isSame && problem && { problem }),
      ...(compared && { compared }),
    }
  }
  if (spec.state !== "running") return { state: "stopped", isCurrent: false }
  if (all) return spec.hasData ? { state: "starting", isCurrent: false } : undefined
  const problem = `the server ${spec.server} cannot run services. On Kubernetes, on AWS or with a driver, use a managed database; elsewhere, upgrade its agent`
  return { state: "failed", isCurrent: false, problem }
}

function isNews(service: RegionService, report: ServiceReport, { at, state }: Draft): boolean {
  const known = service.report
  const essence = ({ state, isCurrent, version, port, problem }: ServiceReport): string =>
    (state === "ready" ? [state, isCurrent, version, port, !problem] : [state, !problem]).join()
  return (
    !known ||
    essence(known) !== essence(report) ||
    hasNewComparison(service, report, state) ||
    (known.problem !== report.problem && at - known.at >= problemRefresh)
  )
}

/** Only a queued rollout waits for one. */
function hasNewComparison(
  { region: name, report: known }: RegionService,
  { compared }: ServiceReport,
  app: Application,
): boolean {
  const region = app.regions.find((one) => one.name === name)
  const active = region && activeIn(app, region)
  const isAwaited = active?.phase.name === "queued" && active.release === compared?.release
  return isAwaited && canonicalJson({ compared }) !== canonicalJson({ compared: known?.compared })
}
