// The containers of a Compose file in the agent's protocol. Unknown fields are rejected, because ignoring them is unsafe.
import { type TProperties, type TSchema, Type } from "typebox"
import { grantableCapabilities } from "../core/model/compose/model.ts"
import { dataFolder } from "../core/model/data-folder.ts"

export const composeNamePattern = "^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$"

const maybe = Type.Optional
const object = <Properties extends TProperties>(properties: Properties) =>
  Type.Object(properties, { additionalProperties: false })
const list = <Item extends TSchema>(item: Item) => Type.Array(item, { maxItems: 1_000 })
const text = Type.String({ maxLength: 100_000, pattern: "^[^\\u0000]*$" })
const name = Type.String({ pattern: composeNamePattern })
const flag = maybe(Type.Literal(true))
const amount = maybe(Type.Number({ minimum: 0 }))
const words = Type.Union([text, list(text)])
/** Relative, and never leading upwards. */
const path = Type.String({
  minLength: 1,
  maxLength: 1_000,
  pattern: "^(?!/)(?!(.*/)?\\.\\.(/|$))[^\\u0000\\n]*$",
})
const assignments = list(object({ name: text, value: maybe(text) }))

const mounted = { target: Type.String({ maxLength: 1_000, pattern: "^/[^:\\u0000]+$" }), isReadOnly: flag }
const Mount = Type.Union([
  object({
    ...mounted,
    kind: Type.Literal("data"),
    folder: Type.String({ pattern: dataFolder }),
    subpath: maybe(path),
    seed: maybe(path),
    isFile: flag,
  }),
  object({ ...mounted, kind: Type.Literal("group"), name: text }),
  object({ ...mounted, kind: Type.Literal("commit"), path }),
  object({ ...mounted, kind: Type.Literal("value"), key: text, source: text }),
  object({ ...mounted, kind: Type.Literal("text"), text }),
  object({ ...mounted, kind: Type.Literal("variables") }),
  object({
    ...mounted,
    kind: Type.Literal("certificate"),
    form: Type.Enum(["certificate", "key", "certbot", "caddy"]),
    names: list(text),
  }),
  object({ ...mounted, kind: Type.Literal("tmpfs"), options: maybe(text) }),
])

const Build = object({
  context: path,
  dockerfile: path,
  inline: maybe(text),
  target: maybe(text),
  args: assignments,
  secrets: maybe(list(Type.Union([object({ id: text, path }), object({ id: text, key: text })]))),
  files: maybe(list(object({ path, key: text }))),
  network: maybe(Type.Literal("none")),
})

const Options = object({
  memory: amount,
  cpus: amount,
  pidsLimit: amount,
  shmSize: amount,
  init: maybe(Type.Boolean()),
  readOnly: maybe(Type.Boolean()),
  tty: maybe(Type.Boolean()),
  stdinOpen: maybe(Type.Boolean()),
  noNewPrivileges: maybe(Type.Boolean()),
  stopSignal: maybe(text),
  stopGrace: amount,
  capAdd: maybe(list(Type.Enum([...grantableCapabilities]))),
  capDrop: maybe(list(text)),
  groupAdd: maybe(list(text)),
  dns: maybe(list(text)),
  dnsSearch: maybe(list(text)),
  extraHosts: maybe(list(text)),
  sysctls: maybe(Type.Record(text, text)),
  ulimits: maybe(list(object({ name: text, soft: Type.Integer(), hard: Type.Integer() }))),
})

export const ComposeImageFields = object({
  name,
  image: maybe(text),
  build: maybe(Build),
  defaults: assignments,
})

export const ComposeContainerFields = object({
  ...ComposeImageFields.properties,
  role: Type.Enum(["instance", "worker", "service", "task"]),
  entrypoint: maybe(words),
  command: maybe(words),
  user: maybe(text),
  workingFolder: maybe(text),
  hostname: maybe(text),
  envFiles: list(object({ path: text, entries: maybe(assignments) })),
  environment: assignments,
  mounts: list(Mount),
  aliases: list(text),
  dependsOn: list(object({ name, condition: Type.Enum(["started", "healthy", "completed"]) })),
  health: maybe(object({ test: maybe(words), every: amount, timeout: amount, retries: amount })),
  restarts: flag,
  runsOnce: flag,
  prepare: maybe(text),
  options: Options,
})

const Route = object({
  service: name,
  port: Type.Integer({ minimum: 1, maximum: 65_535 }),
  hosts: maybe(list(text)),
  prefix: maybe(text),
  strip: flag,
  tls: flag,
  serverNames: maybe(list(text)),
})

export const ComposeRunFields = object({
  containers: list(ComposeContainerFields),
  routes: list(Route),
  main: name,
  productionHosts: maybe(list(text)),
  isWorker: flag,
})
