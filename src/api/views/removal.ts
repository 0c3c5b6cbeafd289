import { type Condition, ofKind } from "../../core/conditions/condition.ts"
import { namesOf } from "../../core/model/addresses.ts"
import { shortCommit } from "../../core/model/ids.ts"
import { whyNotRemoved } from "../../core/operations/remove.ts"
import type { Application } from "../../core/state/application.ts"
import { placesOf } from "../../core/state/places.ts"
import { addressesOf } from "../../core/state/region-addresses.ts"
import type { AppView } from "../contract/views.ts"

/** The consequences of removing an application, shown for confirmation. */
export function removalView(app: Application, conditions: readonly Condition[]): AppView["removal"] {
  const refused = whyNotRemoved(app, ofKind(conditions, "kill-switch")[0]?.message)
  return { consequences: consequencesOf(app), ...(refused === undefined ? {} : { refused }) }
}

function consequencesOf(app: Application): string[] {
  const running = instancesOf(app)
  const serving = app.regions.flatMap((region) => {
    const { name, policy, stable, active } = region
    const shown = stable ?? active
    const release = shown === undefined ? undefined : app.rollouts[shown]?.release
    if (release === undefined) return []
    const whom = policy.production ? ", so requests to it will fail" : ""
    const addresses = addressesOf(app, region)
    const address = namesOf(addresses).join(", ") || addresses.listen
    return [`${name}: its address ${address} closes${whom} (${shortCommit(release)} is live there)`]
  })
  const waiting = app.regions.flatMap(({ active, name }) =>
    active === undefined ? [] : [`rollout ${active} in ${name} is cancelled`],
  )
  const building = app.commits.flatMap(({ id, state }) =>
    state.name === "building" ? [`the build of ${shortCommit(id)} is cancelled`] : [],
  )
  return [
    ...serving,
    ...(app.sharedWith ?? []).map((other) => `any paths that ${other} forwards to it no longer reach it`),
    ...waiting,
    ...building,
    running === 0
      ? "no instances are running"
      : `${running} instance${running === 1 ? "" : "s"} on ${serversOf(app).join(", ")} will finish in-flight requests and stop; local instance files are deleted`,
    ...(app.services
      ? [
          `its services stop, and their data is ${app.source.preview ? "deleted" : "kept until you run immunity services delete"}`,
        ]
      : []),
    "its artifacts are deleted from the servers within an hour, and its repository is no longer polled",
    "its configuration, locks and quarantine list are deleted; its pinned policy is kept",
    "its timeline, rollouts and evidence remain readable, and the name can be reused for a new application",
  ]
}

export const removedView = ({ removed }: Application): AppView["removed"] =>
  removed && { at: removed.at, by: removed.by, reason: removed.reason, endedAt: removed.clearedAt }

const running = (app: Application) => placesOf(app).flatMap(({ instances }) => Object.values(instances))
const instancesOf = (app: Application): number => running(app).length
const serversOf = (app: Application): readonly string[] =>
  [...new Set(running(app).map(({ server }) => server))].sort()
