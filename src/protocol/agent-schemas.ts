// Unknown fields of instances and groups are rejected, because ignoring them is unsafe.

import { Type } from "typebox"
import { bridgeValuePattern } from "../core/model/bridge.ts"
import { releaseSuffixPattern } from "../core/model/configuration.ts"
import { dataFolder } from "../core/model/data-folder.ts"
import type { Digest } from "../core/model/ids.ts"
import { maxima } from "../core/model/maxima.ts"
import { snapshotIdPattern } from "../core/model/migration-trial.ts"
import type { SessionResponse } from "../core/model/session.ts"
import type { JobSpec, RouteSpec } from "../core/state/effects.ts"
import type { AgentChanges } from "../ports/agent.ts"
import { BrowserPages } from "../ports/browser-pages.ts"
import { ComposeImageFields, ComposeRunFields } from "../ports/compose-schemas.ts"
import { ExploreSettings } from "../ports/explore-settings.ts"
import { PodFields } from "../ports/pod-fields.ts"
import { ServicePolicyFields } from "../ports/service-schemas.ts"
import { SessionFields } from "../ports/session-schemas.ts"
import { type Reader, refined } from "./readers.ts"
import { checked } from "./typebox-reader.ts"

const only = { additionalProperties: false }

export const appName = Type.String({ pattern: "^[a-z][a-z0-9-]{0,39}$" })
export const whole = Type.Integer({ minimum: 0 })
/** Milliseconds, up to a day. */
export const duration = Type.Integer({ minimum: 0, maximum: 86_400_000 })
export const Fence = Type.Object({ app: appName, epoch: whole, generation: whole })

export const id = Type.String({ pattern: "^[a-z0-9][a-zA-Z0-9._-]{0,150}$" })
/** Used as a folder's name, a container's name and a label. */
export const instanceId = Type.String({ pattern: "^[a-z0-9][a-z0-9-]{0,150}$" })
export const text = Type.String({ maxLength: 20_000 })
const command = Type.String({ minLength: 1, maxLength: 20_000, pattern: "^[^\\u0000]*$" })
const label = Type.String({ pattern: "^[a-z0-9][a-z0-9_.-]{0,59}$" })
export const digest = Type.Unsafe<Digest>(Type.String({ pattern: "^sha256:[0-9a-f]{64}$" }))
const commit = Type.String({ pattern: "^[0-9a-f]{40,64}$" })
const release = Type.String({ pattern: `^[0-9a-f]{40,64}${releaseSuffixPattern}$` })

const Health = Type.Object(
  {
    path: Type.String({ pattern: "^/[\\u0021-\\u007e]{0,2000}$" }),
    host: Type.Optional(Type.String({ pattern: "^[A-Za-z0-9.:\\[\\]_-]{1,255}$" })),
    service: Type.Optional(Type.String({ pattern: "^[A-Za-z0-9._/-]{1,127}$" })),
    runs: Type.Optional(Type.Literal(true)),
    fromImage: Type.Optional(Type.Literal(true)),
    every: duration,
    timeout: duration,
    healthy: Type.Integer({ minimum: 0, maximum: 1_000 }),
    unhealthy: Type.Integer({ minimum: 0, maximum: 1_000 }),
  },
  only,
)
/**
 * Never `LD_`: variables for the dynamic loader would change the program that was built and tested. An exploration of
 * a group also has keys such as SERVICE.NAME.
 */
const variable = Type.String({ pattern: "^(?!LD_)[A-Za-z_][\\w.-]{0,200}$" })
const Env = Type.Record(variable, Type.String({ maxLength: 20_000, pattern: "^[^\\u0000]*$" }), {
  ...only,
  // The 500 variables of immunity.yaml, and the release's Node.
  maxProperties: 501,
})
const folders = Type.Array(Type.String({ pattern: dataFolder }), { maxItems: 100 })
const relativeFolders = Type.Array(Type.String({ pattern: `^(?!/)${dataFolder}` }), { maxItems: 100 })
const PlainRun = Type.Object(
  {
    start: command,
    protocol: Type.Optional(Type.Union([Type.Literal("http2"), Type.Literal("grpc")])),
    health: Health,
    drain: duration,
    memory: Type.Optional(Type.Integer({ minimum: 1024 ** 2, maximum: 1024 ** 5 })),
    cpus: Type.Optional(Type.Number({ minimum: 0.01, maximum: 1_024 })),
    env: Env,
    keep: whole,
    data: Type.Optional(relativeFolders),
    storedAs: Type.Optional(
      Type.Record(text, Type.String({ pattern: "[^.]", maxLength: 1_000 }), { maxProperties: 200 }),
    ),
    writable: Type.Optional(relativeFolders),
    config: Type.Optional(Type.Literal("env")),
    services: Type.Optional(Type.Array(ServicePolicyFields)),
    pod: Type.Optional(PodFields),
  },
  only,
)

const ImageRun = Type.Object(
  {
    ...PlainRun.properties,
    fromDockerfile: Type.Literal(true),
    start: Type.Union([command, Type.Literal("")]),
    data: Type.Optional(folders),
    writable: Type.Optional(folders),
    dataFiles: Type.Optional(folders),
    privateLayer: Type.Optional(Type.Literal(true)),
    isDisposable: Type.Optional(Type.Literal(true)),
    compose: Type.Optional(ComposeRunFields),
  },
  only,
)
const Run = Type.Union([PlainRun, ImageRun])

/** Secrets arrive decrypted, since an agent holds no key. */
const Configuration = Type.Object({
  version: whole,
  values: Type.Record(Type.String(), Type.Object({ plain: Type.String({ maxLength: 40_000 }) })),
  secrets: Type.Optional(Type.Array(text)),
})

/** Written into labels that other programs read. */
const Origin = Type.Object(
  {
    source: Type.Optional(Type.String({ maxLength: 2_000, pattern: "^[a-z]+://[^\\s@$\"'`\\\\]+$" })),
    committedAt: Type.Optional(Type.Integer({ minimum: 0, maximum: 253_402_300_799_999 })),
  },
  only,
)

export const Instance = Type.Object(
  {
    id: instanceId,
    server: label,
    region: label,
    release,
    digest,
    run: Run,
    configuration: Type.Optional(Configuration),
  },
  only,
)

const settings = Type.Record(Type.String(), Type.Unknown())
const size = Type.Integer({ minimum: 0, maximum: 2 * maxima.instances })
export const Group = Type.Object(
  {
    ...Instance.properties,
    serves: Type.Optional(Type.Object({ route: text, pool: label }, only)),
    process: Type.Optional(label),
    revision: whole,
    size,
    min: size,
    autoscale: Type.Optional(
      Type.Object(
        { max: size, metrics: Type.Optional(Type.Array(settings)), behavior: Type.Optional(settings) },
        only,
      ),
    ),
    without: Type.Array(instanceId),
    reason: text,
    platform: Type.Optional(settings),
  },
  only,
)

const jobVariables = {
  env: Type.Optional(Env),
  configuration: Type.Optional(Configuration),
  secrets: Type.Optional(Type.Array(text)),
}

const testJob = {
  ...jobVariables,
  kind: Type.Literal("test"),
  id,
  server: text,
  timeout: whole,
  digest,
  route: text,
  release,
  region: text,
}

/** Contents by a name that becomes part of a file name. */
const files = Type.Record(Type.String({ pattern: "^[\\w-][\\w.-]{0,252}$" }), Type.String(), only)

const ExploredRelease = Type.Object(
  { digest, run: Run, prepare: Type.Array(ImageRun.properties.start, { maxItems: 2 }) },
  only,
)

const exploration = { candidate: ExploredRelease, baseline: ExploredRelease, settings: ExploreSettings }

const dataJob = {
  id,
  server: text,
  timeout: whole,
  instance: Type.Object({ ...Instance.properties, id }, only),
}

export const ProtectionCheck = Type.Object({
  instance: Instance,
  maxSize: whole,
  command: Type.Optional(Type.Object({ digest, run: Run, timeout: whole }, only)),
  saves: Type.Optional(Type.Boolean()),
})

const names = Type.Array(Type.String())
const DatabaseScope = Type.Object({
  engine: Type.Enum(["sqlite", "postgresql"]),
  name: text,
  location: Type.Optional(
    Type.Object({
      variable: text,
      server: text,
      serverId: text,
      database: text,
      schemas: names,
      otherSchemas: names,
    }),
  ),
})

export const ProtectionReport = Type.Union([
  Type.Object({
    kind: Type.Literal("checked"),
    gaps: Type.Array(Type.Object({ lacks: Type.Enum(["copy", "trial", "restore"]), because: Type.String() })),
    databases: Type.Array(DatabaseScope),
    isUnreachable: Type.Boolean(),
    hasRun: Type.Boolean(),
  }),
  Type.Object({ kind: Type.Literal("postponed") }),
])

const snapshotSettings = {
  origin: Type.Object(
    { before: Type.Enum(["migration", "restore"]), rollout: whole, release: Type.Optional(release) },
    only,
  ),
  keepFor: whole,
}

const Bridges = Type.Array(
  Type.Object(
    {
      database: text,
      engine: Type.Optional(Type.Enum(["postgresql", "sqlite"])),
      schema: Type.Optional(text),
      table: text,
      column: text,
      value: Type.String({ pattern: bridgeValuePattern }),
    },
    only,
  ),
)

const Job = Type.Union([
  Type.Object({
    kind: Type.Literal("move-region"),
    id,
    server: text,
    timeout: whole,
    from: label,
    to: label,
    undoes: Type.Boolean(),
    delay: duration,
  }),
  Type.Object({ kind: Type.Literal("verify-backup"), id, server: text, timeout: whole }),
  Type.Object({
    kind: Type.Literal("build"),
    id,
    server: text,
    timeout: whole,
    commit,
    origin: Type.Optional(Origin),
    image: Type.Optional(text),
    folder: Type.Optional(Type.String({ maxLength: 20_000, pattern: "^(?!(.*/)?\\.\\.(/|$))" })),
    command: Type.Optional(text),
    output: text,
    network: Type.Union([Type.Literal("none"), Type.Literal("allowed")]),
    dockerfile: Type.Optional(text),
    target: Type.Optional(text),
    images: Type.Optional(Type.Array(ComposeImageFields)),
    static: Type.Optional(text),
    hotfix: Type.Optional(Type.Boolean()),
    fresh: Type.Optional(Type.Boolean()),
    cacheSince: Type.Optional(id),
    recovers: Type.Optional(digest),
    ...jobVariables,
  }),
  Type.Object({
    kind: Type.Literal("task"),
    id,
    server: text,
    timeout: whole,
    instance: Type.Object({ ...Instance.properties, id, session: Type.Optional(SessionFields) }, only),
    secrets: jobVariables.secrets,
    series: Type.Optional(id),
  }),
  Type.Object({
    kind: Type.Literal("explore"),
    id,
    server: text,
    timeout: whole,
    release,
    ...exploration,
  }),
  Type.Object({
    ...dataJob,
    kind: Type.Literal("migration-trial"),
    maxSize: whole,
    maxLock: duration,
    reference: Type.Optional(Type.Object({ digest, run: Run }, only)),
    control: Type.Optional(dataJob.instance),
    previous: Type.Optional(dataJob.instance),
    replay: Type.Optional(Type.Object(exploration, only)),
    earlierBridges: Type.Optional(Bridges),
  }),
  Type.Object({
    ...dataJob,
    kind: Type.Literal("bridge"),
    step: Type.Enum(["before", "after"]),
    bridges: Bridges,
  }),
  Type.Object({
    ...dataJob,
    ...snapshotSettings,
    kind: Type.Literal("snapshot"),
    except: Type.Array(text),
    maxSize: whole,
    keep: Type.Integer({ minimum: 1 }),
    isFirst: Type.Optional(Type.Boolean()),
    isUntried: Type.Optional(Type.Boolean()),
  }),
  Type.Object({
    ...dataJob,
    kind: Type.Literal("restore-check"),
    snapshot: Type.String({ pattern: snapshotIdPattern }),
  }),
  Type.Object({
    ...dataJob,
    ...snapshotSettings,
    kind: Type.Literal("restore-snapshot"),
    snapshot: Type.String({ pattern: snapshotIdPattern }),
    inPlace: Type.Boolean(),
  }),
  Type.Object({ ...testJob, command: text, browser: Type.Optional(Type.Never()) }),
  Type.Object({
    ...testJob,
    browser: Type.Object({ pages: BrowserPages, baseline: Type.Optional(text) }, only),
  }),
])

export const readJob: Reader<JobSpec> = refined(checked(Job), (job) =>
  job.kind === "build" ? { ...job, command: job.command } : job,
)

export const Certificates = Type.Object({
  ordersCertificates: Type.Boolean(),
  certificates: files,
  alpn: files,
  tokens: files,
})

/** An empty list is rejected as a likely error; `"nothing"` stands for a removed application. */
export const KeepList = Type.Union([
  Type.Array(digest, { minItems: 1, maxItems: 5_000 }),
  Type.Literal("nothing"),
])

/** Only the structure. Other fields pass through, and the router that carries the route validates the values. */
const Route = Type.Object({
  route: Type.String(),
  listen: Type.String(),
  salt: Type.String(),
  sticky: Type.Union([
    Type.Object({ by: Type.Enum(["none", "address"]) }),
    Type.Object({ by: Type.Enum(["cookie", "header"]), name: Type.String() }),
  ]),
  pools: Type.Array(
    Type.Object({
      pool: Type.String(),
      weight: Type.Number(),
      instances: Type.Array(Type.Object({ id: Type.String(), address: Type.String() })),
    }),
  ),
  stable: Type.Optional(Type.String()),
  mirror: Type.Optional(Type.Object({ to: Type.String(), sample: Type.Number(), timeout: Type.Number() })),
})

export const readRoutes: Reader<readonly RouteSpec[]> = refined(
  checked(Type.Array(Route, { maxItems: 1_000 })),
  (routes) => routes.map((route) => ({ ...route, stable: route.stable, mirror: route.mirror })),
)

const refusal = { kind: Type.Literal("refused"), because: Type.String() }

export const Result = Type.Union([
  Type.Object({ kind: Type.Literal("done") }),
  Type.Object({ ...refusal, code: Type.Optional(Type.Enum(["no-room", "not-fetched", "no-source"])) }),
])

export const Pruned = Type.Union([
  Type.Object({ kind: Type.Literal("done"), removed: whole, bytes: Type.Number(), left: whole }),
  Type.Object(refusal),
])

export const Applied = Type.Union([
  Type.Object({ kind: Type.Literal("applied") }),
  Type.Object({ ...refusal, code: Type.Enum(["stale", "invalid", "address-in-use"]) }),
])

export const Released = Type.Union([
  Type.Object({ kind: Type.Literal("released") }),
  Type.Object({ kind: Type.Literal("busy"), weight: Type.Number(), inFlight: Type.Number() }),
  Type.Object(refusal),
])

export const LogChunk = Type.Object({
  text: Type.String(),
  next: Type.Number(),
  ended: Type.Boolean(),
  stale: Type.Optional(Type.String()),
})

export const readChanges: Reader<AgentChanges> = checked(
  Type.Object({ mark: Type.String(), changed: Type.Union([Type.Array(Type.String()), Type.Literal("all")]) }),
)

export const readSessionResponse: Reader<SessionResponse> = checked(
  Type.Object({
    output: Type.Array(Type.Object({ stream: Type.Enum(["stdout", "stderr"]), data: Type.String() })),
    accepted: whole,
    result: Type.Optional(
      Type.Union([Type.Object({ exitCode: Type.Number() }), Type.Object({ failure: Type.String() })]),
    ),
  }),
)
