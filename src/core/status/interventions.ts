import { type ConditionOf, type InterventionLevel, ofKind } from "../conditions/condition.ts"
import { productionRegions } from "../state/places.ts"
import { type Description, joinSentences, type Situation, withReminder } from "./description.ts"

/** The router itself turns users away. */
export const refusedUsers = (situation: Situation): readonly Description[] =>
  ofLevel(situation, "errors").map((condition) => ({
    ...describe(condition),
    announcement: productionRegions(situation.app).some(({ name }) => name === condition.region)
      ? "outage"
      : "symptom",
  }))

export const lostWork = (situation: Situation): readonly Description[] =>
  ofLevel(situation, "problem").map(describe)

export const interventionNotes = (situation: Situation): readonly string[] =>
  ofLevel(situation, "note").map(({ message, advice }) => joinSentences([message, advice]))

const ofLevel = (
  { conditions }: Situation,
  level: InterventionLevel,
): readonly ConditionOf<"intervention">[] =>
  ofKind(conditions, "intervention").filter((condition) => condition.level === level)

const describe = (condition: ConditionOf<"intervention">): Description =>
  withReminder({ sentence: `${condition.message}.`, action: condition.advice, explains: condition })
