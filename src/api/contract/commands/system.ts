import { Type } from "typebox"
import { maxima } from "../../../core/model/maxima.ts"
import { type Definition, define } from "../definition.ts"
import { Name, Reason, strict, Yaml } from "../fields.ts"
import { MinedView } from "../record-view.ts"
import { InvitationView, KillSwitchView, MetricsCheckView, ProtectionView } from "../views.ts"

const onServer = (verb: string, summary: string, consequences: Definition["consequences"]) =>
  define({
    method: "post",
    role: "administer",
    path: `/v1/servers/{server}/${verb}`,
    summary,
    body: Reason,
    cli: { usage: `servers ${verb} <server>`, defaults: { reason: "requested by an operator" } },
    consequences,
  })

export const systemCommands = {
  measure: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/measurements",
    summary: "Push metrics from an instance; requires only the push token",
    token: "push",
    /** `time` in ISO 8601 or milliseconds since 1970. */
    body: Type.Object(
      {
        measurements: Type.Array(
          Type.Object(
            {
              instance: Type.String({ minLength: 1, maxLength: 200 }),
              release: Type.String({ pattern: "^[0-9a-f]{7,64}(\\.b[0-9]+)?(\\.c[0-9]+)?$" }),
              metric: Type.String({ minLength: 1, maxLength: 100 }),
              time: Type.Optional(Type.Union([Type.String({ maxLength: 40 }), Type.Number()])),
              value: Type.Optional(Type.Number()),
              total: Type.Optional(Type.Integer({ minimum: 0, maximum: 1e12 })),
              bad: Type.Optional(Type.Integer({ minimum: 0, maximum: 1e12 })),
              latencies: Type.Optional(
                Type.Array(Type.Number({ minimum: 0, maximum: 1e9 }), {
                  minItems: 1,
                  maxItems: maxima.latencies,
                }),
              ),
            },
            strict,
          ),
          { minItems: 1, maxItems: maxima.measurements },
        ),
      },
      strict,
    ),
    status: 202,
  }),
  "check-metrics": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/metrics/check",
    summary: "Query each metric once, and show its value or the error",
    /** `yaml`: an immunity.yaml that is not committed yet; by default that of the newest commit. */
    body: Type.Object({ yaml: Type.Optional(Yaml) }, strict),
    response: MetricsCheckView,
  }),
  "check-protection": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/protection/check",
    summary: "Check again whether migrations can be tried, and snapshots taken and restored",
    body: Type.Object({}, strict),
    response: Type.Array(ProtectionView),
  }),
  "mine-metrics": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/metrics/mine",
    summary: "Suggest metrics from the endpoints that visitors reach and from past bad releases",
    body: Type.Object({}, strict),
    response: MinedView,
  }),
  invite: define({
    method: "post",
    role: "administer",
    path: "/v1/servers/invitations",
    summary: "Create a one-time token for adding a server",
    body: Type.Object(
      { server: Name, minutes: Type.Optional(Type.Integer({ minimum: 1, maximum: 10_080 })) },
      strict,
    ),
    response: InvitationView,
  }),
  "drain-server": onServer("drain", "Move all instances off a server and stop scheduling on it", (given) => [
    `instances on ${given.server} stop after their replacements have started on other servers`,
    "no instance is scheduled there until you run: immunity servers undrain",
  ]),
  "undrain-server": onServer("undrain", "Allow scheduling on a drained server again", ({ server }) => [
    `new instances can be scheduled on ${server}`,
  ]),
  "remove-server": onServer("remove", "Remove a server and stop renewing its certificate", ({ server }) => [
    `${server} receives no more commands, but its instances keep running: drain it first`,
    "its certificate is not renewed; it needs a new invitation to rejoin",
  ]),
  "set-kill-switch": define({
    method: "post",
    role: "administer",
    path: "/v1/kill-switch/set",
    summary: "Stop all changes to all applications, on all control planes",
    body: Reason,
    response: KillSwitchView,
    cli: { usage: "kill-switch set" },
    consequences: () => [
      "nothing is started, stopped, rerouted or rolled back until you run: immunity kill-switch lift",
      "running instances are unaffected; commands are recorded and take effect later",
    ],
  }),
  "lift-kill-switch": define({
    method: "post",
    role: "administer",
    path: "/v1/kill-switch/lift",
    summary: "Lift the kill switch and allow changes again",
    body: Reason,
    response: KillSwitchView,
    cli: { usage: "kill-switch lift" },
    consequences: () => ["pending changes resume immediately, starting with rollbacks"],
  }),
}
