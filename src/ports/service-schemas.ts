// Shared by immunity.yaml and the agent's protocol. Unknown fields are rejected, because ignoring them is unsafe.
import { Type } from "typebox"
import type { Digest } from "../core/model/ids.ts"
import { type ServiceEngine, serviceEngines, switchSteps } from "../core/model/services.ts"
import { ComposeContainerFields } from "./compose-schemas.ts"

export const serviceNamePattern = "^(?!localhost$)[a-z]([a-z0-9-]{0,28}[a-z0-9])?$"
export const versionPattern = "[0-9]{1,4}(\\.[0-9]{1,4}){0,2}"
export const imagePattern =
  "^([a-z0-9][a-z0-9.-]*:[0-9]+/)?[a-z0-9][a-z0-9._-]*(/[a-z0-9][a-z0-9._-]*)*(:\\w[\\w.-]*)?(@sha256:[0-9a-f]{64})?$"
export const volumePattern = "^(/(?!\\.{1,2}(/|$))[\\w.-]+)+$"

const only = { additionalProperties: false }
const name = Type.String({ pattern: serviceNamePattern })
const text = Type.String({ maxLength: 20_000, pattern: "^[^\\u0000]*$" })
const variables = Type.Record(Type.String({ pattern: "^(?!LD_)[A-Za-z_][A-Za-z0-9_]{0,200}$" }), text, only)

const definition = Type.Object(
  {
    engine: Type.Optional(Type.Unsafe<ServiceEngine>(Type.Enum(Object.keys(serviceEngines)))),
    version: Type.Optional(Type.String({ pattern: `^${versionPattern}$` })),
    image: Type.Optional(Type.String({ maxLength: 400, pattern: imagePattern })),
    port: Type.Integer({ minimum: 1, maximum: 65_535 }),
    volumes: Type.Array(Type.String({ maxLength: 200, pattern: volumePattern })),
    env: variables,
    args: Type.Array(text),
    compose: Type.Optional(Type.Enum(["pulled", "built"])),
  },
  only,
)

export const ServicePolicyFields = Type.Object(
  { name, definition, variables, container: Type.Optional(ComposeContainerFields) },
  only,
)

const source = Type.Object(
  { release: text, digest: Type.Unsafe<Digest>(Type.String({ pattern: "^sha256:[0-9a-f]{64}$" })) },
  only,
)
const configuration = Type.Object(
  {
    version: Type.Integer(),
    values: Type.Record(Type.String(), Type.Object({ plain: Type.String() }, only)),
    secrets: Type.Optional(Type.Array(Type.String())),
  },
  only,
)
const inputs = Type.Object(
  {
    container: ComposeContainerFields,
    env: Type.Record(Type.String(), Type.String()),
    configuration: Type.Optional(configuration),
    takenNames: Type.Array(text),
  },
  only,
)

export const ServiceSpecFields = Type.Object(
  {
    region: Type.String({ pattern: "^[a-z][a-z0-9-]{0,39}$" }),
    name,
    server: text,
    definition,
    appliedAt: Type.Number({ minimum: 0 }),
    state: Type.Enum(["running", "stopped", "deleted"]),
    hasData: Type.Boolean(),
    isPreview: Type.Boolean(),
    prefersImage: Type.Boolean(),
    volumeMoves: Type.Optional(Type.Record(text, text)),
    source: Type.Optional(source),
    inputs: Type.Optional(inputs),
    dataSwitch: Type.Optional(
      Type.Object({ offeredAt: Type.Number(), step: Type.Enum(switchSteps), message: Type.String() }, only),
    ),
  },
  only,
)
