import type { Hours, Policy } from "../core/model/policy.ts"
import type { Problem } from "./problem.ts"
import type { File, HoursFile } from "./schema.ts"
import { durationOf } from "./units.ts"
import { weekdays, zoneProblem } from "./week.ts"

type ProblemAtPath = Pick<Problem, "severity" | "code" | "message"> & {
  readonly path: readonly (string | number)[]
}

/** The policy for planned failures; empty if the file has none. */
export function failuresOf({
  failures,
  maxAge,
}: Pick<File, "failures" | "maxAge">): Pick<Policy, "failures"> {
  if (failures === undefined && maxAge === undefined) return {}
  const between = failures && hoursOf(failures)
  return {
    failures: {
      ...(failures ? { every: durationOf(failures.every) } : {}),
      ...(maxAge === undefined ? {} : { maxAge: durationOf(maxAge) }),
      ...(between ? { between } : {}),
    },
  }
}

/** The schedule of drills; empty if the file has none. */
export function drillOf({ drill }: Pick<File, "drill">): Pick<Policy, "drill"> {
  if (!drill) return {}
  const between = hoursOf(drill)
  return { drill: { every: durationOf(drill.every), ...(between ? { between } : {}) } }
}

/** The hours in the core's form; undefined: always. */
function hoursOf({ between, days: named, zone }: HoursFile): Hours | undefined {
  if (between === undefined && named === undefined) return undefined
  const [from = 0, until = 24 * 60] = (between ?? "00:00-24:00").split("-").map((text) => {
    const [hour = 0, minute = 0] = text.trim().split(":").map(Number)
    return hour * 60 + minute
  })
  return { from, until, days: daysOf(named ?? "Sun-Sat"), zone: zone ?? "UTC" }
}

/** `Fri-Mon` includes the weekend. */
function daysOf(named: string): readonly number[] {
  const [first = 0, last = first] = named.split("-").map((name) => weekdays.indexOf(name.trim()))
  const count = ((last - first + 7) % 7) + 1
  return Array.from({ length: count }, (_, i) => (first + i) % 7)
}

/** An error in the hours, with the key that it belongs to. */
function hoursProblem(
  hours: HoursFile,
): { readonly key: "between" | "zone"; readonly message: string } | undefined {
  const read = hoursOf(hours)
  if (read && read.from >= read.until)
    return {
      key: "between",
      message: `"${hours.between}" ends before it begins; use a range within one day, such as 09:00-16:00`,
    }
  const message = zoneProblem(hours.zone ?? "UTC")
  return message === undefined ? undefined : { key: "zone", message }
}

const leastEvery = 60_000
const leastAge = 300_000
const leastDrill = 3_600_000

/** Reports impossible hours, too many planned failures, and failures that can never happen. */
export function failureProblems(file: File, policy: Policy): readonly ProblemAtPath[] {
  const found: ProblemAtPath[] = []
  const { failures } = policy
  for (const key of ["failures", "drill"] as const) {
    const hours = file[key] && hoursProblem(file[key])
    if (hours) found.push({ severity: "error", code: "C105", path: [key, hours.key], message: hours.message })
  }
  if (policy.drill && policy.drill.every < leastDrill)
    found.push(tooOften("drill", "every", "drill.every is too short; use 1h or more"))
  if (policy.drill && !policy.regions.some(({ production }) => production))
    found.push({
      severity: "warning",
      code: "C310",
      path: ["drill"],
      message:
        "scheduled drills need a production region, but none is defined; run drills manually with immunity drill",
    })
  if (!failures) return found
  if (failures.every !== undefined && failures.every < leastEvery)
    found.push(tooOften("failures", "every", "failures.every is too short; use 1m or more"))
  if (failures.maxAge !== undefined && failures.maxAge < leastAge)
    found.push(tooOften("maxAge", undefined, "maxAge is too short; use 5m or more"))
  const some = policy.regions.filter((region) => region.failures !== false)
  if (failures.every !== undefined && !some.some(({ size }) => size > 1))
    found.push({
      severity: "warning",
      code: "C310",
      path: ["failures"],
      message:
        "failures has no effect: every region has failures: false or only one instance, which is never killed; set size: 2",
    })
  return found
}

const tooOften = (key: string, inner: string | undefined, message: string): ProblemAtPath => ({
  severity: "error",
  code: "C311",
  path: inner === undefined ? [key] : [key, inner],
  message,
})
