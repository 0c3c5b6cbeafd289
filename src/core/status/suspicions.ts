import { shortCommit } from "../model/ids.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Region } from "../state/application.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { isHeldForHarm } from "../state/rollout.ts"
import {
  blamesRelease,
  type Cause,
  type Experiment,
  holdsBackPromotion,
  type Suspicion,
} from "../state/suspicion.ts"
import {
  type Announcement,
  type Description,
  joinSentences,
  type Situation,
  type StateName,
  withReminder,
} from "./description.ts"
import { rollbackAdvice } from "./rollback-advice.ts"

export const experimentLabels: Readonly<Record<Experiment, string>> = {
  withdrawal: "the release has lost its traffic and workers, to see whether the region recovers",
  shutdown: "the release's instances are stopped, to see whether the region recovers",
  retrial: "the region recovered without the release, which now gets traffic again to rule out a coincidence",
  comparison: "the previous release gets part of the traffic again, to see whether it does better",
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
  const about = { rollout: rollout.number, explains: suspicion, announcement: announcementOf(suspicion) }
  const rollback =
    rollbackAdvice(app, rollout, at, "To roll it back now", suspicion.step === "reported") ??
    "It cannot be rolled back, so push a fix"
  if (suspicion.step !== "reported")
    return {
      name: "Investigating",
      tone: "wait",
      ...withReminder({
        ...about,
        sentence: `Region ${region.name} became worse than before ${release}: ${suspicion.symptom.because}. Experiment: ${experimentLabels[suspicion.step]}.`,
        action: `Immunity decides within minutes, and rolls ${release} back if it is the cause. ${rollback}`,
      }),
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
        isHeld ? "The rollout continues when the region recovers" : waiting,
        `If this is expected, run: immunity resume ${target} --reason WHY`,
      ]),
    }),
  }
}

/** A finding against the release or its migration is announced at once, by its event. */
const announcementOf = (suspicion: Suspicion): Announcement =>
  suspicion.step === "reported" && blamesRelease(suspicion.cause) ? { topic: "halt" } : "prolongs-outage"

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
