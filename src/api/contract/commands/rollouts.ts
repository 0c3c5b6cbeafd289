import { type Static, Type } from "typebox"
import type { Digest } from "../../../core/model/ids.ts"
import { most } from "../../../core/model/most.ts"
import type { Command } from "../../../core/state/input.ts"
import { define, type PathParameters } from "../definition.ts"
import { Done, Reason, reason, strict } from "../fields.ts"

/** Paths of answers: `body.price`, `GET /items/:id body.price`. */
const AnswerPaths = Type.Object(
  {
    reason,
    paths: Type.Array(Type.String({ minLength: 1, maxLength: 500 }), {
      minItems: 1,
      maxItems: most.answerPaths,
    }),
  },
  strict,
)

/** A command for one rollout that needs nothing but a reason. */
const onRollout = (
  type: "reject" | "halt" | "rollback" | "retry" | "resume" | "bisect",
  summary: string,
) => ({
  method: "post" as const,
  role: type === "reject" ? ("approve" as const) : ("release" as const),
  path: `/v1/apps/{app}/rollouts/{n}/${type}` as const,
  summary,
  body: Reason,
  answer: Done,
  order: ({ n }: PathParameters, { reason }: Static<typeof Reason>): Command => ({
    type,
    rollout: Number(n),
    reason,
  }),
})

export const rolloutCommands = {
  approve: define({
    method: "post",
    role: "approve",
    path: "/v1/apps/{app}/rollouts/{n}/approve",
    summary: "Approve a rollout that waits, exactly as it was seen",
    body: Type.Object(
      {
        reason,
        digest: Type.Optional(
          Type.String({ description: "approve only while the rollout has this digest; as shown by default" }),
        ),
        evidence: Type.Optional(
          Type.String({ description: "approve only while this is the newest evidence; as shown by default" }),
        ),
      },
      strict,
    ),
    answer: Done,
    order: ({ n }, { reason, digest, evidence }) => ({
      type: "approve",
      rollout: Number(n),
      reason,
      bound: { digest: (digest || undefined) as Digest | undefined, evidence: evidence || undefined },
    }),
    cli: { usage: "approve <rollout>", waits: true },
    label: "Approve",
  }),
  reject: define({
    ...onRollout("reject", "Refuse a rollout that waits"),
    cli: { usage: "reject <rollout>", waits: true },
    label: "Reject",
  }),
  halt: define({
    ...onRollout("halt", "Stop a rollout; its users go back to the old release"),
    cli: { usage: "halt <rollout>", waits: true },
    label: "Halt",
    danger: "ends this rollout",
  }),
  rollback: define({
    ...onRollout("rollback", "Take a release back, lock and block it"),
    label: "Roll back",
    danger: "blocks this release",
  }),
  retry: define({
    ...onRollout("retry", "Try a release again as a new attempt"),
    cli: { usage: "retry <rollout>", waits: true },
    label: "Try again",
  }),
  bisect: define({
    ...onRollout("bisect", "Find the commit at fault among those that a failed release brought"),
    cli: { usage: "bisect <rollout>", waits: true },
    label: "Find the commit at fault",
  }),
  "resume-rollout": define({ ...onRollout("resume", "Resume a rollout that holds"), label: "Resume" }),
  "accept-answers": define({
    method: "post",
    role: "approve",
    path: "/v1/apps/{app}/rollouts/{n}/accept-answers",
    summary: "Accept intended changes of a release, and resume a rollout that they halted",
    body: AnswerPaths,
    answer: Done,
    order: ({ n }, { paths, reason }) => ({ type: "accept-answers", rollout: Number(n), paths, reason }),
    cli: { usage: "answers accept <rollout> <paths...>" },
    label: "Accept this change",
    consequences: ({ paths, commit }) => [
      ...[paths ?? []].flat().map((path) => `${path}, and what is below it, may be different in ${commit}`),
      `it holds for ${commit} in every region, and for no other commit`,
      "if default signals halted the rollout for these changes alone, it is unlocked and resumes",
    ],
  }),
  "withdraw-answers": define({
    method: "post",
    role: "approve",
    path: "/v1/apps/{app}/rollouts/{n}/withdraw-answers",
    summary: "Withdraw what people accepted of a release's answers",
    body: AnswerPaths,
    answer: Done,
    order: ({ n }, { paths, reason }) => ({ type: "withdraw-answers", rollout: Number(n), paths, reason }),
    cli: { usage: "answers withdraw <rollout> <paths...>" },
    label: "Withdraw",
    consequences: ({ paths, commit }) => [
      ...[paths ?? []]
        .flat()
        .map((path) => `${path} counts again as a difference of ${commit}, in every region`),
      "what was measured before is judged anew: it may stop a rollout of this release",
    ],
  }),
}
