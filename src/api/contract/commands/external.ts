import { Type } from "typebox"
import { presetNames } from "../../../core/state/external.ts"
import { define } from "../definition.ts"
import { Done, Name, Reason, strict } from "../fields.ts"

const duration = Type.Integer({ minimum: 0, maximum: 86_400_000 })
const Tolerance = Type.Object(
  {
    ratio: Type.Number({ minimum: 0, maximum: 100 }),
    delta: Type.Number({ minimum: 0, maximum: 3_600_000 }),
  },
  strict,
)
const Selector = Type.String({
  maxLength: 1_000,
  description: "a version such as 2.0, or labels such as app=shop,version=v2",
})
const Release = Type.String({
  pattern: "^[A-Za-z0-9][A-Za-z0-9_.:/@+-]{0,199}$",
  description: "a version, tag or commit, such as v1.2.0",
})

const PromQl = Type.String({ maxLength: 4_000 })
const OwnMetric = Type.Object(
  {
    name: Type.String({ minLength: 1, maxLength: 100 }),
    kind: Type.Enum(["error-proportion", "latency-quantile", "events", "gauge"]),
    worse: Type.Enum(["up", "down"]),
    critical: Type.Boolean(),
    tolerateRatio: Type.Number({ minimum: 0 }),
    tolerateDelta: Type.Number({ minimum: 0 }),
    per: Type.Optional(Type.Literal("time")),
    quantile: Type.Optional(Type.Number({ exclusiveMinimum: 0, exclusiveMaximum: 1 })),
    max: Type.Optional(Type.Number()),
    min: Type.Optional(Type.Number()),
    query: PromQl,
    bad: Type.Optional(PromQl),
    unit: Type.Optional(Type.Enum(["ms", "s", "bytes"])),
  },
  strict,
)

export const Settings = Type.Object(
  {
    url: Type.String({ maxLength: 1_000 }),
    preset: Type.Optional(Type.Enum(presetNames)),
    key: Type.Optional(Name),
    tenant: Type.Optional(
      Type.String({ pattern: "^[A-Za-z0-9_.|-]{1,150}$", description: "a tenant ID such as team-a" }),
    ),
    windowMs: duration,
    intervalMs: duration,
    delayMs: duration,
    warmupMs: duration,
    errors: Tolerance,
    latency: Tolerance,
    metrics: Type.Optional(Type.Array(OwnMetric, { maxItems: 20 })),
  },
  strict,
)

/** Commands for deployments that another system runs. Only an administrator chooses URLs, keys and hooks. */
export const externalCommands = {
  protect: define({
    method: "put",
    role: "administer",
    path: "/v1/apps/{app}/protection",
    summary: "Register an application that another system deploys, or replace its settings",
    body: Type.Object(
      {
        settings: Settings,
        mode: Type.Optional(Type.Enum(["dry-run", "manual", "auto"])),
        rollbackHook: Type.Optional(Name),
        notify: Type.Optional(
          Type.Array(
            Type.String({
              maxLength: 260,
              pattern:
                "^((webhook|slack|teams|discord)=[a-z][a-z0-9-]*|mail=[A-Za-z0-9_.+-]+@[A-Za-z0-9.-]+)$",
              description: "webhook=NAME, slack=NAME, teams=NAME, discord=NAME or mail=ADDRESS",
            }),
            { maxItems: 20 },
          ),
        ),
      },
      strict,
    ),
    response: Done,
    toCommand: (_, { mode = "dry-run", notify = [], ...rest }) => ({
      type: "protect",
      protection: {
        ...rest,
        mode,
        notify: notify.map((target) => {
          const [channel, webhook = ""] = target.split("=")
          return { channel, webhook, on: ["halt", "rollback", "lock", "hold", "removal"] }
        }),
      },
    }),
  }),
  "start-analysis": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/analyses",
    summary: "Start the analysis of a release that another system has deployed",
    body: Type.Object({ release: Release, canary: Selector, baseline: Selector }, strict),
    response: Done,
    toCommand: (_, body) => ({ type: "start-analysis", ...body }),
  }),
  "rollback-analysis": define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/analyses/rollback",
    summary: "Roll back an external deployment whose analysis has failed",
    body: Reason,
    response: Done,
    toCommand: (_, { reason }) => ({ type: "rollback-analysis", reason }),
    cli: { usage: "analysis rollback <app>" },
    label: "Roll back",
    consequences: () => ["your rollback hook or Flagger is told to roll back; the lock stays"],
  }),
  flagger: define({
    method: "post",
    role: "release",
    path: "/v1/apps/{app}/flagger/{id}",
    summary: "Respond to a Flagger webhook, whose type is the last part of the path",
    body: Type.Object({
      checksum: Release,
      metadata: Type.Optional(
        Type.Object({ canary: Type.Optional(Selector), baseline: Type.Optional(Selector) }),
      ),
    }),
    response: Done,
  }),
}
