import { Type } from "typebox"
import { maxRunTimeout } from "../../../core/model/session.ts"
import { SessionRequestBody, Terminal } from "../../../ports/session-schemas.ts"
import { define } from "../definition.ts"
import { Done, reason, strict } from "../fields.ts"

/** One-off commands expose secrets and data, so even reading their output needs the strongest role. */
export const runCommands = {
  run: define({
    method: "post",
    role: "administer",
    path: "/v1/apps/{app}/runs",
    summary: "Run a one-off command or console in a disposable instance",
    body: Type.Object(
      {
        reason,
        runId: Type.String({ pattern: "^[0-9a-f]{16}$", description: "16 random hexadecimal digits" }),
        command: Type.String({ maxLength: 10_000, description: "a shell command" }),
        region: Type.Optional(Type.String({ maxLength: 100 })),
        service: Type.Optional(Type.String({ maxLength: 100, description: "a service of the Compose file" })),
        timeoutSeconds: Type.Optional(Type.Integer({ minimum: 1, maximum: maxRunTimeout / 1_000 })),
        stdin: Type.Optional(Type.Boolean()),
        terminal: Type.Optional(Terminal),
      },
      strict,
    ),
    response: Done,
    toCommand: (_, { timeoutSeconds = 3_600, stdin = false, terminal, ...body }) => ({
      type: "run",
      ...body,
      timeout: timeoutSeconds * 1_000,
      session: terminal ? { stdin: true, terminal } : { stdin },
    }),
  }),
  "run-session": define({
    method: "post",
    role: "administer",
    path: "/v1/apps/{app}/runs/{id}/session",
    summary: "Send input to a one-off command, read its output, or cancel it",
    body: SessionRequestBody,
    response: Type.Object({
      output: Type.Array(Type.Object({ stream: Type.Enum(["stdout", "stderr"]), data: Type.String() })),
      accepted: Type.Integer(),
      waiting: Type.Optional(Type.String()),
      result: Type.Optional(
        Type.Union([Type.Object({ exitCode: Type.Integer() }), Type.Object({ failure: Type.String() })]),
      ),
    }),
  }),
}
