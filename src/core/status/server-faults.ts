import { isProblem, ofKind } from "../conditions/condition.ts"
import { serverFaultIn, serverFaultsAmong } from "../conditions/server-fault.ts"
import type { RegionName } from "../model/ids.ts"
import { type Description, type Situation, withReminder } from "./description.ts"

/** The fault of a server or a service that explains failures in a region now. */
export const serverFaultOf = ({ app, conditions, at }: Situation, region: RegionName): string | undefined =>
  serverFaultIn({ state: app, at, limits: { serverFaults: serverFaultsAmong(conditions) } }, region)

export const exhaustedDisks = ({ conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "disk-exhausted")
    .filter(isProblem)
    .map((condition) =>
      withReminder({
        sentence: `The disk of server ${condition.server} is full, so the application and its databases cannot write.`,
        action:
          "Free some space on it; docs/operate/capacity-and-cost.md lists what Immunity keeps there. Failures do not count against the release until then.",
        explains: condition,
      }),
    )

/** Follows the description of a region's failures, instead of the advice to roll its release back. */
export function serverCause(situation: Situation, region: RegionName): Description | undefined {
  const fault = serverFaultOf(situation, region)
  return fault === undefined
    ? undefined
    : {
        sentence: `This does not count against the release, because ${fault}.`,
        action: `Check that the region recovers: immunity status ${situation.app.app}`,
      }
}

/** Keeps the symptoms of a server's fault, with their advice about the release, from being repeated below its state. */
export const withoutReminderDuringFault =
  <Found extends Description>(find: (situation: Situation) => readonly Found[]) =>
  (situation: Situation): readonly Found[] =>
    find(situation).map((found) => {
      const region = situation.app.rollouts[found.rollout ?? 0]?.region
      return region && serverFaultOf(situation, region) ? { ...found, reminder: undefined } : found
    })
