import { commitOf } from "../model/configuration.ts"
import { type RegionName, type ReleaseId, shortCommit } from "../model/ids.ts"
import {
  addressVariables,
  declaringFile,
  describeService,
  imageOf,
  isVersionOf,
  majorOf,
  type ServiceDefinition,
  type ServicePolicy,
  sameDefinition,
  serviceId,
  splitImage,
} from "../model/services.ts"
import type { Application, Release } from "../state/application.ts"
import { isSwitching } from "../state/data-switch.ts"
import { newestPolicy } from "../state/newest-policy.ts"
import { activeIn, servedIn } from "../state/places.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { declarationIn, serviceIn, servicesOf } from "../state/service-usage.ts"
import type { RegionService } from "../state/services.ts"
import { blockOf, isHotfix, isSound } from "../state/soundness.ts"
import { switchedVariable } from "./database-switch.ts"

/** `advice` is absent while the wait will end without an operator. */
export type ServiceWait = { readonly because: string; readonly advice?: string | undefined }

/** Why a queued rollout cannot start with the services of its region as they are. Nothing delays a rollback. */
export function serviceWait(app: Application, rollout: Rollout): ServiceWait | undefined {
  if (rollout.phase.name !== "queued" || rollout.purpose === "restore") return undefined
  const needed = servicesOf(app.releases[rollout.release], rollout.region)
  const waits = needed.map(
    (declared) => placementProblem(app, rollout, declared) ?? waitFor(app, rollout, declared),
  )
  return waits.find((wait) => wait?.advice) ?? waits.find((wait) => wait !== undefined)
}

export function placementProblem(
  app: Application,
  rollout: Rollout,
  declared: ServicePolicy,
): ServiceWait | undefined {
  const [{ servers }, { name }] = [regionPolicy(rollout), declared]
  const service = serviceIn(app, rollout.region, name)
  if (servers.length > 1)
    return {
      because: `the service ${name} can be reached only on its own server, but the region has ${servers.length}`,
      advice: `Give the region one server. ${externalAdvice(app, rollout, declared)}`,
    }
  if (!service?.hasData || service.server === servers[0]) return undefined
  return {
    because: `it moves the region to the server ${servers[0]}, but the data of the service ${name} is on ${service.server}`,
    advice:
      "Push a commit that keeps the server. To move the data, also give the service a new name; the status then shows the steps.",
  }
}

function waitFor(app: Application, rollout: Rollout, declared: ServicePolicy): ServiceWait | undefined {
  const service = serviceIn(app, rollout.region, declared.name)
  if (!service) return undefined
  if (isSwitching(service)) return { because: `the data of the service ${service.name} is being replaced` }
  const change = isNewCommit(app, rollout) ? storageChange(app, service, declared.definition) : undefined
  return (
    change ??
    unreadiness(app, rollout, service, declared) ??
    conflict(rollout, service, declared) ??
    takeover(app, rollout, service, declared)
  )
}

/** Says that the newest commit changes a service, if that commit is still on its way to the service's region. */
export function awaitedDeclaration(app: Application, service: RegionService): string | undefined {
  const [newest, region] = [newestPolicy(app), app.regions.find(({ name }) => name === service.region)]
  const moved = app.storedNames?.[service.region]?.services
  const next = newest?.policy.run.services?.find(
    ({ name }) => (moved?.[name] ?? name) === service.name,
  )?.definition
  if (!newest || !region || !next || sameDefinition(next, service.definition)) return undefined
  const releases = Object.values(app.releases).filter(({ id }) => commitOf(id) === newest.commit)
  const state = app.commits.find(({ id }) => id === newest.commit)?.state.name
  const isComing =
    state === "waiting" ||
    state === "building" ||
    releases.some((one) => !one.withdrawn && !blockOf(app, one) && !hasServed(app, region.name, one.id))
  const serving = servedIn(app, region)
  if (!isComing || commitOf(serving?.id ?? "") === newest.commit) return undefined
  const what =
    describeService(next) === describeService(service.definition) ? "other settings" : describeService(next)
  const declares = `${shortCommit(newest.commit)} declares ${what} for ${service.name}`
  const holder = app.regions.find((one) => commitOf(activeIn(app, one)?.release ?? "") === newest.commit)
  if (holder === region) return `${declares}; apply that first: ${commandsFor(app, service)("apply")}`
  return `${declares}, but has not arrived in ${region.name}${holder ? `, because it is still in ${holder.name}` : ""}. For the next step, see: immunity status ${app.app}`
}

/** A commit that has served in the region asks for no change when it returns, or gets another configuration. */
export const isNewCommit = (app: Application, { region, release, purpose }: Rollout): boolean =>
  purpose === "deploy" && !hasServed(app, region, release)

const hasServed = ({ rollouts }: Application, region: RegionName, release: ReleaseId): boolean =>
  Object.values(rollouts).some(
    (one) =>
      one.region === region && one.phase.name === "succeeded" && commitOf(one.release) === commitOf(release),
  )

function storageChange(
  app: Application,
  service: RegionService,
  next: ServiceDefinition,
): ServiceWait | undefined {
  const { definition: present, name, hasData, isPreview, report } = service
  if (!hasData || isPreview) return undefined
  const command = commandsFor(app, service)
  const file = `${serviceId(app.app, service)}.dump`
  const version = report?.version ?? present.version
  const because = `it changes the service ${name} from ${describeService({ ...present, version })} to ${describeService(next)}`
  if (present.engine !== next.engine)
    return {
      because,
      advice:
        "The new kind cannot read the data. Push a commit that keeps the service, or that gives the new one another name.",
    }
  const move = `To move the data, an administrator runs on its server: ${command("apply")} && immunity maintenance on ${app.app} --stop --region ${service.region} && ${command("export", file)} && ${command("import", file)} && immunity maintenance off ${app.app} --region ${service.region}. The present storage is kept. ${orRevert}`
  if (
    next.engine &&
    next.version &&
    version &&
    next.version !== present.version &&
    !isVersionOf(version, majorOf(next.engine, next.version))
  )
    return { because, advice: `Another major version cannot use its storage. ${move}` }
  const relocated =
    !present.compose !== !next.compose &&
    `it moves the service ${name} from ${declaringFile(present)} to ${declaringFile(next)}`
  if (relocated && next.engine)
    return { because: relocated, advice: `Its storage and its login differ there. ${move}` }
  const advice = `An administrator checks that the service can use its data afterwards, takes a backup, and restarts it with: ${command("apply")}. ${orRevert}`
  if (relocated) return { because: relocated, advice }
  if (lineOf(present) !== lineOf(next)) return { because, advice }
  if (present.port !== next.port || present.volumes.join() !== next.volumes.join())
    return {
      because: `it changes the ${present.port === next.port ? "volumes" : "port"} of the service ${name}`,
      advice,
    }
  return undefined
}

/** The repository, with the first number of a declared image's tag. */
function lineOf(definition: ServiceDefinition): string {
  const { repository, tag } = splitImage(imageOf(definition))
  return definition.image ? `${repository}:${/\d+/.exec(tag)?.[0] ?? tag}` : repository
}

/** A release command would fail on a service that is down, and lock the application. */
function unreadiness(
  app: Application,
  rollout: Rollout,
  service: RegionService,
  declared: ServicePolicy,
): ServiceWait | undefined {
  const { name, hasData, report } = service
  const isUrgent = isHotfix(app, commitOf(rollout.release)) || !isNewCommit(app, rollout)
  if ((report?.state === "ready" && report.isCurrent) || (hasData && isUrgent)) return undefined
  if (report?.problem === undefined) return { because: `the service ${name} is starting` }
  const continues = "The rollout continues when that is resolved."
  return {
    because: `the service ${name} ${report.state === "ready" ? "does not run as declared" : "is not available"}: ${report.problem}`,
    advice:
      hasData || declared.container ? continues : `${continues} ${externalAdvice(app, rollout, declared)}`,
  }
}

/** Only its agent can tell whether a Compose service has the login and the names that a release expects. */
function conflict(
  { release }: Rollout,
  { name, definition, report }: RegionService,
  { container }: ServicePolicy,
): ServiceWait | undefined {
  if (!container || !definition.compose) return undefined
  return report?.compared?.release === release
    ? report.compared.conflict
    : { because: `the settings of the service ${name} are being compared with it` }
}

/** Users would lose sight of their data if a variable led to another database from now on. */
function takeover(
  app: Application,
  rollout: Rollout,
  service: RegionService,
  declared: ServicePolicy,
): ServiceWait | undefined {
  const serving = servingBefore(app, rollout)
  if (!serving || service.isPreview || service.appliedAt >= rollout.queuedAt) return undefined
  if (!isSound(app, serving) && returnsTo(app, rollout, service)) return undefined
  const variable = switchedVariable(serving, declared, service.region)
  if (variable === undefined) return undefined
  const command = commandsFor(app, service)
  return {
    because: `${variable} would lead to the service ${service.name}, which lacks the data that the application uses now`,
    advice: `To move the data, an administrator stops all writes (maintenance mode, and no workers), and loads a dump on its server: ${command("import", "FILE")}. To switch all traffic to the service at once, with or without the data: ${command("apply")}. Otherwise, undo the change.`,
  }
}

/** Whether the commit has served with this service before, as when a sandbox follows production's rollback. */
const returnsTo = (
  app: Application,
  { release, region, from = 0 }: Rollout,
  service: RegionService,
): boolean =>
  commitOf(app.rollouts[from]?.release ?? release) !== commitOf(release) &&
  Object.values(app.rollouts).some(
    (one) =>
      one.region === region &&
      one.phase.name === "succeeded" &&
      commitOf(one.release) === commitOf(release) &&
      declarationIn(app.releases[one.release], service) !== undefined,
  )

const servingBefore = ({ releases, rollouts }: Application, { from = 0 }: Rollout): Release | undefined =>
  releases[rollouts[from]?.release ?? ""]

const orRevert = "Otherwise, push a commit that undoes the change."

const externalAdvice = ({ app }: Application, { region }: Rollout, declared: ServicePolicy): string =>
  declared.container
    ? `To use an external server instead, give ${declared.container.name} the role none.`
    : `To use an external server instead, set its address: immunity config set ${app} --secret ${addressVariables(declared)[0]} --region ${region} --reason WHY`

export const commandsFor =
  ({ app }: Application, { name, region }: RegionService) =>
  (verb: "apply" | "export" | "import" | "restore" | "delete", ...more: readonly string[]): string =>
    ["immunity services", verb, app, name, ...more, "--region", region].join(" ")
