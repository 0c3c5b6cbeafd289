import { type Static, Type } from "typebox"
import type { CopyPolicy, Policy } from "../core/model/policy.ts"
import { bytesOf, durationOf } from "./units.ts"
import { command, composeName, duration, maybe, memory, strict } from "./values.ts"

export const CopySchema = Type.Union([
  Type.Boolean(),
  Type.Object(
    {
      maxSize: maybe({ ...memory, description: "a size such as 2GB" }),
      maxLock: maybe(duration),
      snapshots: maybe(Type.Integer({ minimum: 1, maximum: 20 })),
      keepFor: maybe(duration),
      bridge: maybe(Type.Boolean()),
      cutover: maybe(Type.Boolean()),
    },
    strict,
  ),
])

export type CopyOptions = Exclude<Static<typeof CopySchema>, boolean>

export const ReleaseSchema = Type.Union([
  command,
  Type.Object(
    {
      run: maybe(command),
      service: maybe(composeName),
      atStart: maybe(Type.Literal(true, { description: "true: the application migrates when it starts" })),
      timeout: maybe(duration),
      interruptible: maybe(Type.Boolean()),
      copy: maybe(CopySchema),
    },
    strict,
  ),
])

/** `accept`: the commit's intended changes. */
export function releaseCommandPolicy(
  release: Static<typeof ReleaseSchema> | undefined,
  accept: readonly string[] = [],
): Pick<Policy, "releaseCommand"> {
  if (release === undefined) return {}
  const {
    run = "",
    timeout = "30m",
    interruptible,
    copy,
  } = typeof release === "string" ? { run: release } : release
  return {
    releaseCommand: {
      command: run,
      timeout: durationOf(timeout),
      ...(interruptible === false && { interruptible }),
      ...(copy && { copy: copyPolicy(copy === true ? {} : copy, accept) }),
    },
  }
}

export function copyPolicy(
  { maxSize = "2GB", maxLock = "5s", snapshots = 5, keepFor = "7d", bridge, cutover }: CopyOptions,
  accept: readonly string[],
): CopyPolicy {
  return {
    maxSize: bytesOf(maxSize),
    maxLock: durationOf(maxLock),
    snapshots,
    keepFor: durationOf(keepFor),
    accept,
    ...(bridge && { bridge }),
    ...(cutover === false && { cutover }),
  }
}
