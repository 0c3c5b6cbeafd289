import { featuresOf } from "../core/model/routers.ts"
import type { File } from "./schema.ts"
import { bytesOf, durationOf } from "./units.ts"

type SchemaError = { readonly path: readonly (string | number)[]; readonly message: string }
type Given = readonly [path: SchemaError["path"], value: string | number | undefined]

/** Agents and routers refuse a longer wait in a command. */
const longestWait = 86_400_000
/** The memory that agents set for an instance, in bytes. */
const memory = { least: 1024 ** 2, most: 1024 ** 5 }

/** Values that every server would refuse, so that a release could never start. */
export const serverLimitProblems = (file: File): readonly SchemaError[] => [
  ...waitsOf(file).flatMap(([path, value]) => {
    if (value === undefined) return []
    const ms = durationOf(value)
    if (ms > longestWait) return [{ path, message: `${value} is too long; use 24h or less` }]
    const isNone = ms === 0 && path.at(-1) !== "drain" && !featuresOf(file.router).unlimitedTimeouts
    return isNone ? [{ path, message: `${value} is too short; use 1ms or more` }] : []
  }),
  ...memoryProblem(["run", "memory"], file.run?.memory),
  ...Object.entries(file.processes ?? {}).flatMap(([name, process]) =>
    typeof process === "string" ? [] : memoryProblem(["processes", name, "memory"], process.memory),
  ),
]

function waitsOf({ run, regions, timeouts, processes = {} }: File): readonly Given[] {
  const { every, timeout } = typeof run?.health === "object" ? run.health : {}
  const mirrors = regions.map(
    ({ mirror }, i): Given => [
      ["regions", i, "mirror", "timeout"],
      typeof mirror === "object" ? mirror.timeout : undefined,
    ],
  )
  return [
    [["run", "drain"], run?.drain],
    [["run", "health", "every"], every],
    [["run", "health", "timeout"], timeout],
    [["timeouts", "response"], timeouts?.response],
    [["timeouts", "idle"], timeouts?.idle],
    ...mirrors,
    ...Object.entries(processes).map(
      ([name, process]): Given => [
        ["processes", name, "drain"],
        typeof process === "object" ? process.drain : undefined,
      ],
    ),
  ]
}

function memoryProblem(
  path: SchemaError["path"],
  value: string | number | undefined,
): readonly SchemaError[] {
  if (value === undefined) return []
  const bytes = bytesOf(value)
  if (bytes >= memory.least && bytes <= memory.most) return []
  return [{ path, message: `${value} must be from 1MB to 1024TB` }]
}
