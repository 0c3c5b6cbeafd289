import { Type } from "typebox"
import { define } from "../definition.ts"
import { Done, reason, strict } from "../fields.ts"

const action = Type.Unsafe<"advance" | "halt" | "rollback">(
  Type.Union(["advance", "halt", "rollback"].map((name) => Type.Literal(name))),
)
const Automation = Type.Object({ action, reason }, strict)

/** Commands to report incidents and to grant or withdraw automation. */
export const learningCommands = {
  "report-incident": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/rollouts/{n}/incident",
    summary: "Report an incident caused by a release, to track the accuracy of its metrics",
    body: Type.Object(
      {
        reason,
        at: Type.Optional(
          Type.String({
            pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d(:\\d\\d(\\.\\d+)?)?(Z|[+-]\\d\\d:\\d\\d)$",
            title: "time",
            description: "when it began, such as 2026-12-01T14:30Z; now by default",
          }),
        ),
      },
      strict,
    ),
    response: Done,
    toCommand: ({ n }, { reason, at }) => ({
      type: "report-incident",
      rollout: Number(n),
      reason,
      ...(at === undefined ? {} : { at: Date.parse(at) }),
    }),
    cli: {
      usage: "incident add [rollout]",
      options: { release: ["--release <rollout>", "the rollout, if it is not given as an argument"] },
    },
    label: "Report incident",
    consequences: () => [
      "the release is recorded as bad in each metric's track record; it is not rolled back",
    ],
  }),
  "grant-automation": define({
    method: "post",
    role: "administer",
    path: "/v1/apps/{app}/automation/grant",
    summary: "Let an action run automatically, without approval",
    body: Automation,
    response: Done,
    toCommand: (_, { action, reason }) => ({ type: "grant-automation", action, reason }),
    cli: { usage: "automation grant <app> <action>" },
    label: "Automate",
    consequences: ({ action }) => [`${action} runs without approval, even where autonomy is manual`],
  }),
  "withdraw-automation": define({
    method: "post",
    role: "administer",
    path: "/v1/apps/{app}/automation/withdraw",
    summary: "Require approval for an action again",
    body: Automation,
    response: Done,
    toCommand: (_, { action, reason }) => ({ type: "withdraw-automation", action, reason }),
    cli: { usage: "automation withdraw <app> <action>" },
    label: "Require approval for",
    consequences: ({ action }) => [`${action} requires approval again where autonomy is manual`],
  }),
}
