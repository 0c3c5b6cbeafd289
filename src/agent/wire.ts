import { type Static, type TSchema, Type } from "typebox"
import { Value } from "typebox/value"
import { dataFolder } from "../core/model/data-folder.ts"
import { most } from "../core/model/most.ts"
import type { GroupSpec, InstanceSpec, JobSpec, RouteSpec } from "../core/state/effects.ts"
import { BrowserPages } from "../ports/browser-pages.ts"
import { PodFields } from "../ports/pod-fields.ts"
import { SessionFields, SessionRequestBody } from "../ports/session-schemas.ts"

/**
 * Schemas of all agent requests. Unknown instance or job fields are rejected, because ignoring them is
 * unsafe.
 */
const Fence = Type.Object({ app: name(), epoch: whole(), generation: whole() })
const only = { additionalProperties: false }

function name() {
  return Type.String({ pattern: "^[a-z][a-z0-9-]{0,39}$" })
}
function whole() {
  return Type.Integer({ minimum: 0 })
}
/** Milliseconds, up to a day. */
function duration() {
  return Type.Integer({ minimum: 0, maximum: 86_400_000 })
}

const id = Type.String({ pattern: "^[a-z0-9][a-zA-Z0-9._-]{0,150}$" })
/** Used as a folder's name, a container's name and a label. */
const instanceId = Type.String({ pattern: "^[a-z0-9][a-z0-9-]{0,150}$" })
const text = Type.String({ maxLength: 20_000 })
const command = Type.String({ minLength: 1, maxLength: 20_000, pattern: "^[^\\u0000]*$" })
const label = Type.String({ pattern: "^[a-z0-9][a-z0-9_.-]{0,59}$" })
const digest = Type.String({ pattern: "^sha256:[0-9a-f]{64}$" })
const commit = Type.String({ pattern: "^[0-9a-f]{40,64}$" })
const release = Type.String({ pattern: "^[0-9a-f]{40,64}(\\.c[1-9][0-9]{0,8})?$" })

const Health = Type.Object(
  {
    path: Type.String({ pattern: "^/[\\u0021-\\u007e]{0,2000}$" }),
    host: Type.Optional(Type.String({ pattern: "^[A-Za-z0-9.:\\[\\]_-]{1,255}$" })),
    service: Type.Optional(Type.String({ pattern: "^[A-Za-z0-9._/-]{1,127}$" })),
    runs: Type.Optional(Type.Literal(true)),
    every: duration(),
    timeout: duration(),
    healthy: Type.Integer({ minimum: 0, maximum: 1_000 }),
    unhealthy: Type.Integer({ minimum: 0, maximum: 1_000 }),
  },
  only,
)
/** Never `LD_`: variables for the dynamic loader would change the program that was built and tested. */
const variable = Type.String({ pattern: "^(?!LD_)[A-Za-z_][A-Za-z0-9_]{0,200}$" })
const Env = Type.Record(variable, Type.String({ maxLength: 20_000, pattern: "^[^\\u0000]*$" }), {
  ...only,
  // The 500 variables of immunity.yaml, and the release's Node.
  maxProperties: 501,
})
const folders = Type.Array(Type.String({ pattern: dataFolder }), { maxItems: 20 })
const Run = Type.Object(
  {
    start: command,
    protocol: Type.Optional(Type.Union([Type.Literal("http2"), Type.Literal("grpc")])),
    health: Health,
    drain: duration(),
    memory: Type.Optional(Type.Integer({ minimum: 1024 ** 2, maximum: 1024 ** 5 })),
    cpus: Type.Optional(Type.Number({ minimum: 0.01, maximum: 1_024 })),
    env: Env,
    keep: whole(),
    data: Type.Optional(folders),
    writable: Type.Optional(folders),
    config: Type.Optional(Type.Literal("env")),
    pod: Type.Optional(PodFields),
  },
  only,
)

/** Secrets arrive decrypted, since an agent holds no key. */
const Configuration = Type.Object({
  version: whole(),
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

const Instance = Type.Object(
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
const size = Type.Integer({ minimum: 0, maximum: 2 * most.instances })
const Group = Type.Object(
  {
    ...Instance.properties,
    serves: Type.Optional(Type.Object({ route: text, pool: label }, only)),
    process: Type.Optional(label),
    revision: whole(),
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
  timeout: whole(),
  digest,
  route: text,
  release,
  region: text,
}

/** Contents by a name that becomes part of a file name. */
const files = Type.Record(Type.String({ pattern: "^[\\w-][\\w.-]{0,252}$" }), Type.String(), only)

export const bodies = {
  accessLog: Type.Object({ app: name(), from: whole() }),
  certificates: Type.Object({
    ordersCertificates: Type.Boolean(),
    certificates: files,
    alpn: files,
    tokens: files,
  }),
  ofFence: Fence,
  ofDigest: digest,
  fence: Type.Object({ app: name(), epoch: whole() }),
  // An empty list is rejected as a likely error; `"nothing"` stands for a removed application.
  keepArtifacts: Type.Object(
    {
      fence: Fence,
      keep: Type.Union([Type.Array(digest, { minItems: 1, maxItems: 5_000 }), Type.Literal("nothing")]),
    },
    only,
  ),
  runJob: Type.Object({
    fence: Fence,
    url: Type.Optional(text),
    job: Type.Union([
      Type.Object({
        kind: Type.Literal("build"),
        id,
        server: text,
        timeout: whole(),
        commit,
        origin: Type.Optional(Origin),
        image: Type.Optional(text),
        command: Type.Optional(text),
        output: text,
        network: Type.Union([Type.Literal("none"), Type.Literal("allowed")]),
        static: Type.Optional(text),
        ...jobVariables,
      }),
      Type.Object({
        kind: Type.Literal("task"),
        id,
        server: text,
        timeout: whole(),
        instance: Type.Object({ ...Instance.properties, id, session: Type.Optional(SessionFields) }, only),
        secrets: jobVariables.secrets,
      }),
      Type.Object({ ...testJob, command: text, browser: Type.Optional(Type.Never()) }),
      Type.Object({
        ...testJob,
        browser: Type.Object({ pages: BrowserPages, baseline: Type.Optional(text) }, only),
      }),
    ]),
  }),
  stopTask: Type.Object({ fence: Fence, job: id, reason: Type.String() }),
  session: Type.Object({ job: id, request: SessionRequestBody }),
  startInstance: Type.Object({
    fence: Fence,
    instance: Instance,
  }),
  applyGroup: Type.Object({ fence: Fence, group: Group }),
  removeGroup: Type.Object({ fence: Fence, group: instanceId, reason: Type.String() }),
  stopInstance: Type.Object({ fence: Fence, instance: id, grace: duration() }),
  releaseInstance: Type.Object({ fence: Fence, instance: id, drain: duration() }),
  apps: Type.Object({ apps: Type.Array(name(), { maxItems: 1_000 }) }),
  news: Type.Object({
    since: Type.Optional(Type.String({ maxLength: 100 })),
    within: Type.Optional(Type.Integer({ minimum: 0, maximum: 60_000 })),
  }),
  setRoutes: Type.Object({ fence: Fence, routes: Type.Array(Type.Unknown(), { maxItems: 1_000 }) }),
} as const

/** The body in its schema's type. Throws an error that names the first error. */
export function parse<S extends TSchema>(schema: S, body: unknown): Static<S> {
  if (Value.Check(schema, body)) return body as Static<S>
  const [first] = Value.Errors(schema, body)
  throw new InvalidRequest(
    `${first ? `${first.instancePath || "/"} ${first.message}` : "the request is malformed"}`,
  )
}

/** A command that matches no schema above. */
export class InvalidRequest extends Error {}

// The schemas have checked the values; these casts only give them the ports' types.
export const asJob = (job: unknown): JobSpec => job as JobSpec
export const asInstance = (instance: unknown): InstanceSpec => instance as InstanceSpec
export const asGroup = (group: unknown): GroupSpec => group as GroupSpec
export const asRoutes = (routes: unknown): readonly RouteSpec[] => routes as readonly RouteSpec[]
