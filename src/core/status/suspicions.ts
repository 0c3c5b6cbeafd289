import { shortCommit } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import { isFailure, type UsageSymptom } from "../model/usage.ts"
import { dataBarrier } from "../releases/data-barrier.ts"
import { adviceToAccept, haltingChanges } from "../releases/intended-changes.ts"
import { retainedRollouts } from "../releases/rollback-target.ts"
import type { Application, Region } from "../state/application.ts"
import { activeIn, productionRegions, stableIn } from "../state/places.ts"
import { isHeldForHarm, type Rollout } from "../state/rollout.ts"
import {
  type Cause,
  concernsRelease,
  type Experiment,
  holdsBackPromotion,
  isAboutWorker,
  processOfSymptom,
  type Suspicion,
  usageSuspicionOf,
} from "../state/suspicion.ts"
import {
  type Announcement,
  type Description,
  joinSentences,
  type Situation,
  type StateName,
  withReminder,
} from "./description.ts"
import { openProposal } from "./proposals.ts"
import { rollbackAdvice } from "./rollback-advice.ts"

export const experimentLabels: Readonly<Record<Experiment, string>> = {
  withdrawal: "the release has lost its traffic and workers, to see whether the region recovers",
  shutdown: "the release's instances are stopped, to see whether the region recovers",
  retrial: "the region recovered without the release, which now gets traffic again to rule out a coincidence",
  comparison: "the previous release gets part of the traffic again, to see whether it does better",
  diversion: "the affected clients are sent to the previous release, to see whether it serves them",
  recheck:
    "the previous release did not have the fault, so this one gets the work again to rule out a coincidence",
  restart: "the release gets fresh instances, to see whether the fault stays",
  swap: "the previous release runs in its place, to see whether it has the fault too",
}

export const causeLabels: Readonly<Record<Cause, string>> = {
  release: "the release is the cause",
  migration: "its migration is the likely cause",
  external: "the cause is probably external",
  unknown: "the cause is unknown",
}

/** The regions that are worse than before their latest release. */
export const suspicions = (situation: Situation): readonly (StateName & Description)[] =>
  situation.app.regions.flatMap((region) => suspicionIn(situation, region) ?? [])

export function suspicionIn({ app, at }: Situation, region: Region): (StateName & Description) | undefined {
  const rollout = [activeIn(app, region), stableIn(app, region)].find((known) => known?.suspicion)
  const suspicion = rollout?.suspicion
  if (!rollout || !suspicion) return undefined
  const [release, target] = [shortCommit(rollout.release), `${app.app}#${rollout.number}`]
  const proposal = rollout.phase.name === "succeeded" ? openProposal(app, rollout) : undefined
  const resume = `immunity resume ${target} --reason WHY`
  const decline = proposal && `To decline it and keep the release, run: ${resume}`
  const about = {
    rollout: rollout.number,
    explains: suspicion,
    announcement: announcementOf(rollout, suspicion, proposal?.since),
  }
  const lead = proposal ? "To apply the proposed rollback" : "To roll it back now"
  const rollback =
    rollbackAdvice(app, rollout, at, lead, suspicion.step === "reported") ??
    "It cannot be rolled back, so push a fix"
  const ofUsage = usageSuspicionOf(rollout)
  if (suspicion.step !== "reported") {
    const [headline, outlook] = ofUsage
      ? [headlineOf(rollout, ofUsage.symptom), "ten minutes, and notifies you unless the requests work again"]
      : [
          `Region ${region.name} became worse than before ${release}`,
          `minutes, and rolls ${release} back if it is the cause`,
        ]
    const mayReturn = ["withdrawal", "shutdown"].includes(suspicion.step) && suspicion.remedy === undefined
    const warning = mayReturn ? " To rule out a coincidence, it may first give it traffic once more." : ""
    return {
      name: "Investigating",
      tone: "wait",
      ...withReminder({
        ...about,
        sentence: `${headline}: ${suspicion.symptom.because}. Experiment: ${experimentLabels[suspicion.step]}.`,
        action: `Immunity decides within ${outlook}.${warning} ${rollback}`,
      }),
    }
  }
  if (ofUsage) {
    // A rollout that is halted for it has its own state.
    if (suspicion.cause === "release" && haltingChanges(app, rollout)) return undefined
    const { symptom } = ofUsage
    const isExternal = suspicion.cause === "external"
    const held = isHeldForHarm(rollout)
      ? `The rollout is held until these requests work again. To continue it anyway, run: ${resume}`
      : undefined
    const choices = [
      adviceToAccept(app, rollout, symptom.changes),
      rollback,
      decline,
      olderTarget(app, rollout, symptom, at),
    ]
    return {
      name: "Degraded",
      tone: isFailure(symptom) && !isExternal ? "bad" : "wait",
      ...withReminder({
        ...about,
        sentence: `${headlineOf(rollout, symptom)}: ${suspicion.because}.`,
        action: isExternal ? adviceOn("external", rollback) : joinSentences([...choices, held]),
      }),
    }
  }
  const isHeld = isHeldForHarm(rollout)
  const waiting =
    holdsBackPromotion(rollout) && region !== app.regions.at(-1) ? "Later regions wait" : undefined
  return {
    name: isHeld ? "Held" : "Degraded",
    tone: suspicion.cause === "external" ? "wait" : "bad",
    ...withReminder({
      ...about,
      sentence: `${isHeld ? `${release} is held in ${region.name}` : `Region ${region.name} is worse than before ${release}`}: ${suspicion.because}.`,
      action: joinSentences([
        adviceOn(suspicion.cause, rollback),
        decline,
        isHeld ? "The rollout continues when the region recovers" : waiting,
        decline ? undefined : `If this is expected, run: ${resume}`,
      ]),
    }),
  }
}

const headlineOf = ({ region, release }: Rollout, symptom: UsageSymptom): string =>
  `Requests in ${region} ${isFailure(symptom) ? "no longer work" : "have changed"} with ${shortCommit(release)}`

/** The previous release may have had the fault already, if it was replaced before anybody used the endpoint. */
function olderTarget(
  app: Application,
  { from }: Rollout,
  { lastWorkedOn }: UsageSymptom,
  at: Instant,
): string | undefined {
  const target =
    lastWorkedOn >= (from ?? 0)
      ? undefined
      : retainedRollouts(app).find(({ number }) => number === lastWorkedOn)
  if (!target || dataBarrier(app, target.release, productionRegions(app), at, "unjudged")) return undefined
  return `To return to the last release in which this worked, run: immunity rollback ${app.app} --to ${shortCommit(target.release)} --reason WHY`
}

/** A report that concerns the release is announced at once, by its event. */
function announcementOf(
  { announcedErrors = [] }: Rollout,
  suspicion: Suspicion,
  proposedAt: Instant | undefined,
): Announcement {
  if (proposedAt !== undefined) return { topic: "halt", repeatsSince: proposedAt }
  const { symptom } = suspicion
  if (
    isAboutWorker(symptom) &&
    announcedErrors.flat().some(({ process }) => process === processOfSymptom(symptom))
  )
    return "none"
  if (suspicion.step === "reported") return concernsRelease(suspicion) ? { topic: "halt" } : "prolongs-outage"
  return suspicion.symptom.kind === "usage" ? "none" : "prolongs-outage"
}

function adviceOn(cause: Cause, rollback: string): string {
  switch (cause) {
    case "migration":
      return "A rollback does not undo a migration: repair the data, or push a commit that does"
    case "external":
      return "Check the dependencies that both releases share, such as the database"
    case "release":
    case "unknown":
      return rollback
    default:
      return unreachable(cause)
  }
}
