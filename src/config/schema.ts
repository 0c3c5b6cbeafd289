import { type Static, Type } from "typebox"
import { buildRootPattern } from "../core/model/build-root.ts"
import { dataFolder } from "../core/model/data-folder.ts"
import { maxima } from "../core/model/maxima.ts"
import { type SignalName, signalNames } from "../core/model/signal-table.ts"
import { BrowserPages } from "../ports/browser-pages.ts"
import { ExploreSettings } from "../ports/explore-settings.ts"
import { PodFields } from "../ports/pod-fields.ts"
import { HostsSchema, PasswordSchema, PathsSchema } from "./address-schema.ts"
import { Autoscale } from "./autoscale.ts"
import { AwsSchema } from "./aws.ts"
import { ComposeSchema } from "./compose/schema.ts"
import { GatewaySchema } from "./gateway.ts"
import { HooksSchema } from "./hooks.ts"
import { MetricSchema } from "./metric-schema.ts"
import { SourceSchema } from "./metric-sources.ts"
import { NotifySchema } from "./notify.ts"
import { PreviewsSchema } from "./previews.ts"
import { ProcessesSchema } from "./processes.ts"
import { CopySchema, ReleaseSchema } from "./release-command.ts"
import { ServicesPin, ServicesSchema } from "./services.ts"
import { StaticSchema } from "./static-site.ts"
import {
  action,
  asWritten,
  autonomy,
  command,
  drift,
  duration,
  extensible,
  first,
  folder,
  harmlessHeader,
  headerName,
  listen,
  maybe,
  memory,
  name,
  named,
  network,
  pathPattern,
  perMinute,
  positiveInteger,
  router,
  ruleAction,
  selection,
  share,
  strategy,
  strict,
  surge,
  times,
  verdict,
  weight,
} from "./values.ts"

/** A name that other parts of the file can reference. */
const anyName = "^[^\\u0000-\\u001f]{1,100}$"

/** Variables for the dynamic loader are excluded: they would change the program that was built and tested. */
const variableName = "^(?!LD_)[A-Za-z_][A-Za-z0-9_]{0,200}$"
const variables = named(variableName, "letters, digits and _, not starting with LD_", asWritten, {
  maxProperties: 500,
})
/** With `compose`, also SERVICE.NAME and file.PATH. */
const configurationKey = "^(?!LD_)[A-Za-z_][\\w.-]{0,200}$"
const folderList = { maxItems: 20, uniqueItems: true }
const writableFolder = Type.String({
  pattern: `^/$|${dataFolder}`,
  description: "a folder inside the application such as tmp or .next/cache, or / with build.dockerfile",
})
const dataFile = Type.Object(
  { file: Type.String({ pattern: dataFolder, description: "a file of the image such as /app/db.sqlite3" }) },
  strict,
)

const Gate = Type.Union([
  Type.Literal("button"),
  Type.Object(
    {
      type: maybe(Type.Literal("button")),
      expires: maybe(duration),
      notAuthor: maybe(Type.Boolean()),
      when: maybe(Type.Union([Type.Literal("always"), Type.Literal("changed")])),
    },
    strict,
  ),
])

const ExploreSchema = Type.Union([
  Type.Boolean(),
  Type.Object(
    {
      ...Type.Partial(ExploreSettings).properties,
      env: maybe(
        named(configurationKey, "letters, digits, _, . and -, not starting with LD_", asWritten, {
          maxProperties: 500,
        }),
      ),
      seed: maybe(command),
    },
    strict,
  ),
])

const Ramp = Type.Union([Type.Literal("adaptive"), Type.Object({ harm: perMinute }, strict)])

const Compare = Type.Object(
  {
    to: maybe(Type.String()),
    for: maybe(duration),
    warmup: maybe(duration),
    minSamples: maybe(Type.Integer({ minimum: 0 })),
    extensions: maybe(Type.Integer({ minimum: 0, maximum: 100 })),
    undecided: maybe(Type.Union([Type.Literal("approve"), Type.Object({ harm: perMinute }, strict)])),
    noDataTimeout: maybe(duration),
  },
  strict,
)

const stickyOptions = { first: maybe(first), selection: maybe(selection), instance: maybe(Type.Boolean()) }

const RegionSchema = Type.Object(
  {
    name,
    listen: maybe(listen),
    host: maybe(HostsSchema),
    redirect: maybe(HostsSchema),
    paths: maybe(PathsSchema),
    password: maybe(PasswordSchema),
    servers: maybe(Type.Array(name, { minItems: 1 })),
    routers: maybe(Type.Array(name, { minItems: 1, uniqueItems: true })),
    trustedProxies: maybe(Type.Array(Type.String(), { maxItems: 500 })),
    size: maybe(positiveInteger),
    aws: maybe(AwsSchema),
    autoscale: maybe(Autoscale),
    traffic: maybe(Type.Union([Type.Literal("production"), Type.Literal("none")])),
    tests: maybe(Type.Array(Type.String())),
    gate: maybe(Gate),
    mirror: maybe(
      Type.Union([
        Type.String(),
        Type.Object(
          {
            from: Type.String(),
            sample: maybe(share),
            timeout: maybe(duration),
            deny: maybe(Type.Array(pathPattern, { maxItems: 100 })),
            headers: maybe(Type.Array(harmlessHeader, { maxItems: 20 })),
          },
          strict,
        ),
      ]),
    ),
    compare: maybe(
      Type.Union([
        Type.Literal("none", { description: "none: deploy without comparing the release with a baseline" }),
        Compare,
      ]),
    ),
    strategy: maybe(strategy),
    canary: maybe(Type.Union([weight, Type.Array(weight, { minItems: 1 })])),
    ramp: maybe(Ramp),
    pause: maybe(duration),
    bake: maybe(duration),
    watch: maybe(duration),
    holdback: maybe(
      Type.Literal("none", {
        description: "none: keep no baseline instance in service while a release bakes",
      }),
    ),
    deadline: maybe(duration),
    sticky: maybe(
      Type.Union([
        Type.Literal("none"),
        Type.Literal("sessions"),
        Type.Literal("address"),
        Type.Object({ cookie: headerName, ...stickyOptions }, strict),
        Type.Object({ header: headerName, ...stickyOptions }, strict),
        Type.Object({ by: Type.Literal("address"), ...stickyOptions }, strict),
      ]),
    ),
    holdRequests: maybe(duration),
    major: maybe(
      Type.Literal("slower", { description: "slower: a major change starts with 5% of the traffic" }),
    ),
    failures: maybe(Type.Literal(false, { description: "false: disable planned failures in this region" })),
  },
  strict,
)

const MetricsSchema = Type.Union([
  Type.Literal("http"),
  Type.Literal("none"),
  Type.Object(
    {
      sources: maybe(named(anyName, "up to 100 characters on one line", SourceSchema)),
      http: maybe(Type.Boolean()),
      list: maybe(named(anyName, "up to 100 characters on one line", MetricSchema)),
    },
    strict,
  ),
])

const AcceptSchema = Type.Array(Type.String({ maxLength: 500 }), { maxItems: 100 })

const ResponsesSchema = Type.Object(
  {
    paths: maybe(
      Type.Array(Type.String({ pattern: "^/[!-~]{0,500}$", description: "a path such as /items?page=2" }), {
        maxItems: 100,
      }),
    ),
    accept: maybe(AcceptSchema),
    every: maybe(duration),
    rehearse: maybe(Type.Boolean()),
    deny: maybe(Type.Array(pathPattern, { maxItems: 100 })),
  },
  strict,
)

const onOff = maybe(Type.Boolean())
const signalKeys = Object.fromEntries(signalNames.map((name) => [name, onOff])) as Record<
  SignalName,
  typeof onOff
>
const SignalsSchema = Type.Union([
  Type.Literal("none", { description: "none: judge releases by metrics only" }),
  Type.Object({ ...signalKeys, history: onOff, usage: onOff }, strict),
])

const percent = Type.Number({ minimum: 0, maximum: 100 })
const factor = Type.Number({ minimum: 0 })
const JudgeSchema = Type.Union([
  Type.Literal("sequential"),
  Type.Literal("kayenta"),
  Type.Object(
    {
      type: Type.Literal("kayenta"),
      pass: maybe(percent),
      marginal: maybe(percent),
      groups: maybe(Type.Record(Type.String(), percent)),
      metrics: maybe(
        Type.Record(
          Type.String(),
          Type.Object(
            {
              groups: maybe(Type.Array(Type.String(), { minItems: 1 })),
              direction: maybe(
                Type.Union([Type.Literal("increase"), Type.Literal("decrease"), Type.Literal("either")]),
              ),
              nan: maybe(Type.Union([Type.Literal("remove"), Type.Literal("replace")])),
              mustHaveData: maybe(Type.Boolean()),
              outliers: maybe(factor),
              effect: maybe(Type.Union([Type.Literal("meanRatio"), Type.Literal("cles")])),
              allowedIncrease: maybe(factor),
              allowedDecrease: maybe(factor),
              criticalIncrease: maybe(factor),
              criticalDecrease: maybe(factor),
              muted: maybe(Type.Boolean()),
            },
            strict,
          ),
        ),
      ),
    },
    strict,
  ),
])

const DecisionsSchema = Type.Object(
  {
    policy: maybe(Type.Literal("priority")),
    default: maybe(action),
    rules: Type.Array(
      Type.Object(
        {
          id: Type.String(),
          when: Type.Object(
            {
              critical: maybe(verdict),
              any: maybe(verdict),
              count: maybe(positiveInteger),
              all: maybe(verdict),
              metric: maybe(Type.Record(Type.String(), verdict)),
              monitoring: maybe(Type.Union([Type.Literal("ok"), Type.Literal("broken")])),
              baseline: maybe(Type.Union([Type.Literal("ok"), Type.Literal("bad")])),
              probes: maybe(Type.Union([Type.Literal("ok"), Type.Literal("failing")])),
              reversible: maybe(Type.Boolean()),
            },
            strict,
          ),
          then: ruleAction,
          because: maybe(Type.String()),
        },
        strict,
      ),
    ),
  },
  strict,
)

const AutonomySchema = Type.Object(
  {
    default: maybe(autonomy),
    advance: maybe(autonomy),
    halt: maybe(autonomy),
    rollback: maybe(autonomy),
    earned: maybe(
      Type.Unsafe<"propose" | "automatic" | "never">(
        Type.Union(["propose", "automatic", "never"].map((kind) => Type.Literal(kind))),
      ),
    ),
    agreement: maybe(share),
    regions: maybe(
      Type.Record(
        Type.String(),
        Type.Object({ advance: maybe(autonomy), halt: maybe(autonomy), rollback: maybe(autonomy) }, strict),
      ),
    ),
  },
  strict,
)

const RollbackSchema = Type.Object(
  {
    irreversible: maybe(Type.Array(Type.String())),
    scope: maybe(Type.Union([Type.Literal("region"), Type.Literal("production")])),
  },
  strict,
)

const glob = Type.String({
  pattern: "^[!-~]{1,300}$",
  description: "a file glob such as db/migrate/**",
})
const MigrationsSchema = Type.Object(
  {
    paths: Type.Array(glob, { minItems: 1, maxItems: 50 }),
    contract: maybe(Type.Array(glob, { maxItems: 50 })),
    window: maybe(duration),
    shared: maybe(Type.Array(Type.String({ minLength: 1, maxLength: 300 }), { maxItems: 20 })),
  },
  strict,
)

const hours = {
  between: maybe(
    Type.String({
      pattern: "^([01][0-9]|2[0-3]):[0-5][0-9] ?- ?(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$",
      description: "a time range such as 09:00-16:00",
    }),
  ),
  days: maybe(
    Type.String({
      pattern: "^(Sun|Mon|Tue|Wed|Thu|Fri|Sat)( ?- ?(Sun|Mon|Tue|Wed|Thu|Fri|Sat))?$",
      description: "days of the week such as Mon-Fri",
    }),
  ),
  zone: maybe(Type.String()),
}
const DrillSchema = Type.Object({ every: duration, ...hours }, strict)
const FailuresSchema = Type.Object({ every: duration, ...hours }, strict)

const LockSchema = Type.Object(
  {
    on: maybe(Type.Array(Type.Union([Type.Literal("halt"), Type.Literal("rollback")]))),
    scope: maybe(Type.Union([Type.Literal("app"), Type.Literal("production"), Type.Literal("region")])),
    preventiveAction: maybe(Type.Boolean()),
  },
  strict,
)

const FreezeSchema = Type.Array(
  Type.Object(
    {
      name: Type.String(),
      when: Type.String(),
      zone: Type.String(),
      regions: maybe(Type.Array(Type.String(), { minItems: 1 })),
    },
    strict,
  ),
)

const keptPools = { keep: maybe(Type.Integer({ minimum: 0, maximum: 10 })), keepFor: maybe(duration) }

/** The keys of immunity.yaml: both the published JSON Schema and the validation. */
export const FileSchema = Type.Object(
  {
    version: Type.Union([Type.Literal(1), Type.Literal("1")]),
    app: name,
    build: maybe(
      Type.Object(
        {
          root: maybe(
            Type.String({
              pattern: buildRootPattern,
              description: "a folder above that of immunity.yaml, such as .. or ../..",
            }),
          ),
          command: maybe(command),
          dockerfile: maybe(
            Type.String({
              pattern: "^(?!(.*/)?\\.\\.(/|$))[\\w.][\\w./-]{0,200}$",
              description: "a file of the project such as Dockerfile or docker/Dockerfile.production",
            }),
          ),
          target: maybe(
            Type.String({
              pattern: "^[A-Za-z0-9_][\\w.-]{0,127}$",
              description: "the name of a stage of the Dockerfile such as production",
            }),
          ),
          output: maybe(Type.String()),
          network: maybe(network),
          timeout: maybe(duration),
          env: maybe(variables),
          config: maybe(
            Type.Array(
              Type.String({
                pattern: configurationKey,
                description: "a configuration key such as NPM_TOKEN",
              }),
              { maxItems: 100 },
            ),
          ),
          by: maybe(
            Type.Literal("ci", {
              description: "ci: a commit waits for the image that CI built (immunity release)",
            }),
          ),
        },
        strict,
      ),
    ),
    start: maybe(command),
    static: maybe(StaticSchema),
    compose: maybe(ComposeSchema),
    release: maybe(ReleaseSchema),
    processes: maybe(ProcessesSchema),
    services: maybe(ServicesSchema),
    router: maybe(router),
    gateway: maybe(GatewaySchema),
    run: maybe(
      Type.Object(
        {
          protocol: maybe(Type.Union([Type.Literal("http1"), Type.Literal("http2"), Type.Literal("grpc")])),
          health: maybe(
            Type.Union([
              Type.Literal("none", {
                description: "none: no HTTP health check; a worker is healthy while its process runs",
              }),
              Type.Object(
                {
                  path: maybe(Type.String({ pattern: "^/[\\u0021-\\u007e]{0,2000}$" })),
                  host: maybe(
                    Type.String({
                      pattern: "^[A-Za-z0-9.:\\[\\]_-]{1,255}$",
                      description: "a host such as shop.example.com",
                    }),
                  ),
                  service: maybe(
                    Type.String({
                      pattern: "^[A-Za-z0-9._/-]{1,127}$",
                      description: "a gRPC service such as shop.v1.Orders",
                    }),
                  ),
                  every: maybe(duration),
                  timeout: maybe(duration),
                  healthy: maybe(times),
                  unhealthy: maybe(times),
                  replaceAfter: maybe(Type.Union([Type.Literal("never"), duration])),
                },
                strict,
              ),
            ]),
          ),
          drain: maybe(duration),
          memory: maybe(memory),
          cpus: maybe(Type.Number({ minimum: 0.05, maximum: 1_024 })),
          env: maybe(variables),
          config: maybe(
            Type.Literal("env", { description: "env: configuration and secrets are environment variables" }),
          ),
          ...keptPools,
          pod: maybe(PodFields),
          data: maybe(Type.Union([folder, Type.Array(Type.Union([folder, dataFile]), folderList)])),
          writable: maybe(Type.Union([writableFolder, Type.Array(writableFolder, folderList)])),
        },
        strict,
      ),
    ),
    test: maybe(command),
    tests: maybe(
      named(
        "^[A-Za-z0-9][A-Za-z0-9._-]{0,39}$",
        "letters, digits, . - and _",
        Type.Object(
          {
            run: command,
            timeout: maybe(duration),
            in: maybe(
              Type.Literal("job", {
                description:
                  "job: on Kubernetes or with build.dockerfile, run the test in the release's image",
              }),
            ),
          },
          strict,
        ),
      ),
    ),
    browser: maybe(Type.Object({ pages: BrowserPages }, strict)),
    explore: maybe(ExploreSchema),
    hooks: maybe(HooksSchema),
    previews: maybe(PreviewsSchema),
    regions: Type.Array(RegionSchema, { minItems: 1, maxItems: maxima.regions }),
    metrics: maybe(MetricsSchema),
    signals: maybe(SignalsSchema),
    accept: maybe(AcceptSchema),
    responses: maybe(ResponsesSchema),
    judge: maybe(JudgeSchema),
    decisions: maybe(DecisionsSchema),
    autonomy: maybe(AutonomySchema),
    rollback: maybe(RollbackSchema),
    migrations: maybe(MigrationsSchema),
    lock: maybe(LockSchema),
    drift: maybe(drift),
    surge: maybe(surge),
    failures: maybe(FailuresSchema),
    maxAge: maybe(duration),
    drill: maybe(DrillSchema),
    timeouts: maybe(Type.Object({ response: maybe(duration), idle: maybe(duration) }, strict)),
    skewProtection: maybe(
      Type.Union([
        Type.Literal("none", { description: "none: browsers are split per request, like API clients" }),
        duration,
      ]),
    ),
    skewCookie: maybe(
      Type.Union([
        Type.Literal("rollouts", {
          description: "rollouts: pages get the release cookie while traffic is split",
        }),
        Type.Literal("always", {
          description: "always: every page gets it, so no shared cache stores pages",
        }),
      ]),
    ),
    freeze: maybe(FreezeSchema),
    notify: maybe(NotifySchema),
  },
  { ...extensible, $schema: "https://json-schema.org/draft/2020-12/schema", title: "immunity.yaml" },
)

/** The keys that a server can pin: the same as in the file, all optional, with regions by name. */
export const PinsSchema = Type.Object(
  {
    services: maybe(ServicesPin),
    build: maybe(Type.Object({ network: maybe(network) }, strict)),
    run: maybe(Type.Object(keptPools, strict)),
    release: maybe(Type.Object({ copy: maybe(CopySchema) }, strict)),
    router: maybe(router),
    regions: maybe(Type.Record(Type.String(), Type.Partial(RegionSchema, strict))),
    gateway: maybe(GatewaySchema),
    metrics: maybe(MetricsSchema),
    signals: maybe(SignalsSchema),
    accept: maybe(AcceptSchema),
    responses: maybe(ResponsesSchema),
    judge: maybe(JudgeSchema),
    decisions: maybe(DecisionsSchema),
    autonomy: maybe(AutonomySchema),
    rollback: maybe(RollbackSchema),
    migrations: maybe(MigrationsSchema),
    lock: maybe(LockSchema),
    drift: maybe(drift),
    surge: maybe(surge),
    freeze: maybe(FreezeSchema),
  },
  extensible,
)

export type File = Static<typeof FileSchema>
export type RegionFile = Static<typeof RegionSchema>
export type Pins = Static<typeof PinsSchema>
export type HoursFile = Pick<Static<typeof FailuresSchema>, "between" | "days" | "zone">
export type JudgeFile = Static<typeof JudgeSchema>
