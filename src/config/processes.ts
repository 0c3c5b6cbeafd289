import { type Static, Type } from "typebox"
import { maxima } from "../core/model/maxima.ts"
import type { Policy, ProcessPolicy } from "../core/model/policy.ts"
import { bytesOf, durationOf } from "./units.ts"
import { command, composeName, duration, maybe, memory, named, strict } from "./values.ts"

const ProcessSchema = Type.Object(
  {
    start: maybe(command),
    service: maybe(composeName),
    size: maybe(Type.Integer({ minimum: 0, maximum: maxima.instances })),
    strategy: maybe(
      Type.Literal("recreate", { description: "recreate: two releases never run at the same time" }),
    ),
    memory: maybe(memory),
    drain: maybe(duration),
    schedule: maybe(Type.String({ maxLength: 500, description: 'a cron schedule such as "30 3 * * *"' })),
    zone: maybe(Type.String({ maxLength: 100 })),
    timeout: maybe(duration),
    regions: maybe(Type.Array(Type.String(), { minItems: 1, uniqueItems: true })),
  },
  strict,
)

export type ProcessFile = Static<typeof ProcessSchema>

export const processNamePattern = "^(?!(web|release)$)[A-Za-z][A-Za-z0-9_-]{0,29}$"

export const ProcessesSchema = named(
  processNamePattern,
  "up to 30 letters, digits, - and _; use the top-level keys start and release for web and release",
  Type.Union([command, ProcessSchema]),
  { maxProperties: 20 },
)

export function processesPolicy(declared: Static<typeof ProcessesSchema> = {}): Pick<Policy, "processes"> {
  const processes = Object.entries(declared).flatMap(([name, written]): ProcessPolicy | readonly [] => {
    const process: ProcessFile = typeof written === "string" ? { start: written } : written
    if (process.schedule !== undefined) return []
    return {
      name,
      start: process.start ?? "",
      ...(process.service === undefined ? {} : { service: process.service }),
      size: process.size ?? 1,
      ...(process.strategy ? { recreate: true } : {}),
      ...(process.memory === undefined ? {} : { memory: bytesOf(process.memory) }),
      ...(process.drain === undefined ? {} : { drain: durationOf(process.drain) }),
    }
  })
  return processes.length > 0 ? { processes } : {}
}
