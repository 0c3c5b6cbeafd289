import { Type } from "typebox"
import type { LockOutcome } from "../../../core/model/lock-outcome.ts"
import { define } from "../definition.ts"
import { Done, reason, strict } from "../fields.ts"

const action = Type.Unsafe<"advance" | "halt" | "rollback">(
  Type.Union(["advance", "halt", "rollback"].map((name) => Type.Literal(name))),
)
const Automation = Type.Object({ action, reason }, strict)

/** What an operator may say about any release. `good` stands for `false-alarm` where there was no alarm. */
export const incidentFindings: readonly string[] = ["bad", "good", "false-alarm", "other"]

/** Commands to report incidents and to grant or withdraw automation. */
export const learningCommands = {
  "report-incident": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/rollouts/{n}/incident",
    summary: "Report an incident caused by a release, or confirm that it was good, for the track record",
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
        finding: Type.Optional(
          Type.Unsafe<LockOutcome | "good">(
            Type.Union(
              incidentFindings.map((one) => Type.Literal(one)),
              { description: "bad (the default); good or false-alarm; or other, if it was not the cause" },
            ),
          ),
        ),
      },
      strict,
    ),
    response: Done,
    toCommand: ({ n }, { reason, at, finding }) => ({
      type: "report-incident",
      rollout: Number(n),
      reason,
      ...(at === undefined ? {} : { at: Date.parse(at) }),
      ...(finding && { finding: finding === "good" ? "false-alarm" : finding }),
    }),
    cli: {
      usage: "incident add [rollout]",
      options: { release: ["--release <rollout>", "the rollout, if it is not given as an argument"] },
    },
    label: "Report incident",
    consequences: ({ finding = "bad" }) => [
      finding === "other"
        ? "the rollout counts neither for nor against its metrics and decisions in the track record"
        : `the release is recorded as ${finding === "bad" ? "bad" : "good"} in the track record of its metrics and decisions`,
      "traffic and locks do not change",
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
