import { type Static, Type } from "typebox"
import { serviceEngines } from "../../core/model/services.ts"
import { composeNamePattern } from "../../ports/compose-schemas.ts"
import { command, maybe, named, strict } from "../values.ts"

const role = Type.Union([
  Type.Literal("instance"),
  Type.Literal("worker"),
  Type.Literal("service"),
  Type.Literal("none"),
])
const committed = (example: string) =>
  Type.String({
    pattern: "^(?!/)(?!(.*/)?\\.\\.(/|$))[^\\u0000-\\u001f]{1,300}$",
    description: `a path in the repository such as ${example}`,
  })
const inContainer = Type.String({
  pattern: "^(?!.*/\\.\\.?(/|$))(?!/(proc|sys|dev)(/|$))(/[^/:\\u0000-\\u001f]{1,200}){1,30}/?$",
  description: "an absolute path in the container such as /app/uploads",
})
const host = Type.String({
  pattern: "^[A-Za-z0-9*_.-]{1,253}$",
  description: "a host name such as files.example.com or files.*, without a scheme, port or path",
})
const few = { maxItems: 20, uniqueItems: true }
const hosts = Type.Union([host, Type.Array(host, { ...few, minItems: 1 })])

const ServiceSchema = Type.Object(
  {
    role,
    port: maybe(Type.Integer({ minimum: 1, maximum: 65_535 })),
    tls: maybe(
      Type.Union([
        Type.Boolean(),
        Type.Object({ host: maybe(hosts), certificate: maybe(inContainer), key: maybe(inContainer) }, strict),
      ]),
    ),
    host: maybe(hosts),
    path: maybe(
      Type.String({ pattern: "^/[\\w.~%/-]{0,200}$", description: "the beginning of a path such as /api" }),
    ),
    strip: maybe(Type.Boolean()),
    ignoreMiddlewares: maybe(Type.Array(Type.String({ minLength: 1, maxLength: 200 }), few)),
    build: maybe(
      Type.Union([
        committed("docker/Dockerfile.api"),
        Type.Object(
          {
            context: maybe(committed("api")),
            dockerfile: maybe(committed("api/Dockerfile")),
            target: maybe(
              Type.String({
                pattern: "^\\w[\\w.-]{0,127}$",
                description: "the name of a stage such as production",
              }),
            ),
          },
          strict,
        ),
      ]),
    ),
    files: maybe(Type.Array(committed("frontend/.env"), few)),
    data: maybe(Type.Array(Type.Union([inContainer, Type.Object({ file: inContainer }, strict)]), few)),
    writable: maybe(Type.Array(inContainer, few)),
    prepare: maybe(command),
    once: maybe(Type.Boolean()),
    overlap: maybe(Type.Boolean()),
    engine: maybe(
      Type.Unsafe<keyof typeof serviceEngines | "none">(
        Type.Union([...Object.keys(serviceEngines), "none"].map((name) => Type.Literal(name))),
      ),
    ),
  },
  strict,
)

export const ComposeSchema = Type.Object(
  {
    files: maybe(Type.Array(committed("compose.yml"), { ...few, minItems: 1 })),
    services: maybe(
      named(composeNamePattern, "up to 63 letters, digits, . - and _", Type.Union([role, ServiceSchema]), {
        maxProperties: 100,
      }),
    ),
  },
  strict,
)

/** What immunity.yaml says about one service of the Compose files. */
export type Declaration = Static<typeof ServiceSchema>

export const declarationsIn = (
  compose: Static<typeof ComposeSchema> | undefined,
): ReadonlyMap<string, Declaration> =>
  new Map(
    Object.entries(compose?.services ?? {}).map(([name, written]) => [
      name,
      typeof written === "string" ? { role: written } : written,
    ]),
  )
