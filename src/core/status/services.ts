import { ofKind } from "../conditions/condition.ts"
import { shortCommit } from "../model/ids.ts"
import { describeService, sameDefinition, serviceId } from "../model/services.ts"
import { commandsFor, type ServiceWait, serviceWait } from "../releases/service-changes.ts"
import { pendingCheck } from "../rollout/queued-checks.ts"
import type { Application, Release } from "../state/application.ts"
import { isSwitching } from "../state/data-switch.ts"
import { identifierOf } from "../state/names.ts"
import { productionRegions, servedIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { declarationIn, isInUse } from "../state/service-usage.ts"
import type { RegionService } from "../state/services.ts"
import { clause, type Description, joinSentences, type Situation, withReminder } from "./description.ts"
import { activeRollouts, needsOperator } from "./operator-actions.ts"
import { startEngineAdvice } from "./text.ts"

export const productionServicesDown = (situation: Situation): readonly Description[] =>
  servicesDown(situation, true)
export const otherServicesDown = (situation: Situation): readonly Description[] =>
  servicesDown(situation, false)

function servicesDown({ app, conditions }: Situation, isProduction: boolean): readonly Description[] {
  return (app.services ?? []).flatMap((service) => {
    const { name, region, report } = service
    if (!isDown(app, service)) return []
    if (productionRegions(app).some((one) => one.name === region) !== isProduction) return []
    const state =
      report?.state === "failed" ? `is down: ${clause(report.problem ?? "it has failed")}` : "is restarting"
    const engine = ofKind(conditions, "engine-unreachable").find(({ server }) => server === service.server)
    if (engine)
      return withReminder({
        sentence: `The service ${name} in ${region} is down, because the container engine is not running.`,
        action: startEngineAdvice,
        explains: engine,
      })
    return withReminder({
      sentence: `The service ${name} in ${region} ${state}.`,
      action: `Check its log: immunity logs ${serviceId(identifierOf(app), service)}. The agent starts it whenever it has exited. If its files are damaged, follow docs/operate/get-your-data-back.md. If it hangs, restart it with: ${commandsFor(app, service)("apply")}`,
    })
  })
}

/** Whether the serving release lacks a service that it uses. */
export const isDown = (app: Application, service: RegionService): boolean =>
  service.report?.state !== "ready" &&
  !isSwitching(service) &&
  declarationIn(servingWith(app, service), service) !== undefined

/** It is shown once no approval or check is pending. */
const shownServiceWait = (app: Application, rollout: Rollout): ServiceWait | undefined =>
  needsOperator(rollout) || pendingCheck(rollout) ? undefined : serviceWait(app, rollout)

export function serviceWaitSentence(app: Application, rollout: Rollout): string | undefined {
  const wait = shownServiceWait(app, rollout)
  return (
    wait &&
    `${shortCommit(rollout.release)} is waiting to deploy to ${rollout.region}, because ${clause(wait.because)}.`
  )
}

export const heldByService = ({ app }: Situation): readonly Description[] =>
  activeRollouts(app).flatMap((rollout) => {
    const [sentence, action] = [serviceWaitSentence(app, rollout), shownServiceWait(app, rollout)?.advice]
    return sentence && action ? withReminder({ sentence, action, rollout: rollout.number }) : []
  })

/** A change that no release waits for must not be forgotten. */
export const unappliedChanges = (app: Application): readonly string[] =>
  (app.services ?? []).flatMap((service) => {
    const { name, region, definition, report } = service
    const serving = servingWith(app, service)
    const declared = declarationIn(serving, service)
    if (!serving || !declared || app.regions.some((one) => one.name === region && one.active !== undefined))
      return []
    if (report?.state === "ready" && report.problem)
      return `The service ${name} in ${region} does not run as declared: ${report.problem}`
    // After a rollback, the serving release declares what the service has left behind.
    return serving.builtAt < service.builtAt || sameDefinition(declared.definition, definition)
      ? []
      : `The declaration of the service ${name} has changed, but a release never restarts a service. To restart it in ${region}: ${commandsFor(app, service)("apply")}`
  })

/** One line about a service. Its last report says nothing while its server is unreachable. */
export function serviceLine(
  { app, conditions }: Situation,
  service: RegionService,
): { readonly state: string; readonly sentence: string } {
  const { name, server, definition, report, isRetired } = service
  const isUnknown = ofKind(conditions, "server-unreachable").some((one) => one.server === server)
  const state = isUnknown ? "unknown" : (report?.state ?? "starting")
  const command = commandsFor(app, service)
  const states = {
    unknown: "cannot be checked, because its server is unreachable",
    starting: "is starting",
    ready: `is ready on port ${report?.port}`,
    failed: "is down",
    stopped: `is stopped. Its data is kept until you run: ${command("delete")}`,
  }
  const title = describeService({ ...definition, version: report?.version ?? definition.version })
  const unused =
    isRetired || isInUse(app, service) ? undefined : `No release uses it; to stop it: ${command("apply")}`
  return { state, sentence: joinSentences([`service ${name} (${title}) ${states[state]}`, unused]) }
}

function servingWith(app: Application, service: RegionService): Release | undefined {
  const region = app.regions.find(({ name }) => name === service.region)
  return region && servedIn(app, region)
}
